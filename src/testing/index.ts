/**
 * `cellardb/testing`: tools for testing a program that uses Cellar. See docs/node-tests.md.
 *
 * @module cellardb/testing
 */
export type { FsFault, FsOp, FsOpKind } from '../io/index.ts';
export type { TestHooks } from './runner.ts';
export { serverFixture } from './server_fixture.ts';
export type { ServerFixture, ServerFixtureOptions } from './server_fixture.ts';
export { openTestStore, storeFixture } from './store_fixture.ts';
export type { StoreFixture, StoreFixtureOptions, TestStoreOptions } from './store_fixture.ts';
export { TestClock } from './test_clock.ts';
export { TestMachine } from './test_machine.ts';
export type { TestDisk, TestMachineOptions } from './test_machine.ts';
