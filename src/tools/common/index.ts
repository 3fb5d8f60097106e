/**
 * Code that backups, exports and migrations share. This file exports the context of a long job: its
 * cancellation, rate limit and progress. The other files are imported by path: checksummed files
 * and manifests, locks of output folders, errors, and the building of a new store.
 */
export * from './notes.ts';
export * from './scans.ts';
export * from './work.ts';
export { InterruptedIOException, type WorkFigures } from '../../base/model/index.ts';
