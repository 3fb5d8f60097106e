/**
 * `cellardb/testing`: tools for testing a program that uses Cellar. See docs/node-tests.md.
 *
 * @module cellardb/testing
 */
export type { FsFault, FsOp, FsOpKind } from '../io/index.ts';
export { serverFixture } from '../server/index.ts';
export type { ServerFixture, ServerFixtureOptions, TestHooks } from '../server/index.ts';
export { storeFixture } from './store_fixture.ts';
export type { StoreFixture, StoreFixtureOptions } from './store_fixture.ts';
export { TestClock } from './test_clock.ts';
export { TestMachine } from './test_machine.ts';
export type { TestDisk, TestMachineOptions } from './test_machine.ts';
