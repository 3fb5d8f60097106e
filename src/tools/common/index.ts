/** The context of a long job, such as a backup: its cancellation, rate limit and progress. */
export * from './notes.ts';
export * from './scans.ts';
export * from './work.ts';
export { InterruptedIOException, type WorkFigures } from '../../base/model/index.ts';
