/** The library from its sources, with the functions behind the commands that programs meet. */
export * from '../../../src/index.ts';
export { resumeOrRebuild } from '../../../src/records/index.ts';
export { cancelPush, pullTables, pushStore } from '../../../src/tools/migration/index.ts';
export { BackendTable } from '../../../src/base/calls/index.ts';
export { Mistakes, readIndexes } from '../../../src/base/model/index.ts';
export { TestMachine } from '../../../src/testing/index.ts';
