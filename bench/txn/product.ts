/** The built product: its workers start from `dist`, so that is what is measured. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { open } from '../../src/embedded/index.ts';
import type { startServer } from '../../src/server/index.ts';
import { ROOT } from '../common/peers.ts';

export interface Product {
  readonly open: typeof open;
  readonly startServer: typeof startServer;
}

export async function product(): Promise<Product> {
  return (await import(pathToFileURL(path.join(ROOT, 'dist/bundle/library.js')).href)) as Product;
}
