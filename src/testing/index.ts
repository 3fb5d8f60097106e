/**
 * `cellardb/testing`: tools for testing a program that uses Cellar. See docs/node-tests.md.
 *
 * @module cellardb/testing
 */
import { markUnderTest } from '../io/index.ts';

export * from './exports.ts';

markUnderTest();
