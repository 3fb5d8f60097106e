/** The built product: its workers start from `dist`, so that is what is measured. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as library from '../../../src/index.ts';
import { ROOT } from '../../harness/common/peers.ts';

export type Product = typeof library;

export async function product(): Promise<Product> {
  return (await import(pathToFileURL(path.join(ROOT, 'dist/bundle/library.js')).href)) as Product;
}
