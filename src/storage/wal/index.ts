/** The write-ahead log: its format, group commit, readers, recovery and archive. */
export * from './archive.ts';
export * from './control.ts';
export * from './errors.ts';
export * from './format.ts';
export * from './record.ts';
export type { RecordHead } from './record_writer.ts';
export type { LogListener } from './progress.ts';
export * from './log_options.ts';
export * from './recover.ts';
export * from './reader.ts';
export * from './follower.ts';
export { LogTail } from './tail.ts';
export * from './describe.ts';
export * from './writer.ts';
export * from './verify.ts';
export { segmentNumber, segmentNumbersIn, segmentPath } from './segment.ts';
export { statedNumbers, storeIdOfLog } from './survey.ts';
