/**
 * Reads users' text: decodes it, detects the CSV dialect, splits records and parses JSON.
 *
 * Loads, imports, the config file, split files, shell scripts and HTTP's bodies share this code.
 */
export { csvField, csvLine, escapeFormulas } from './csv_line.ts';
export {
  announcedSeparator,
  compareFits,
  detectDialect,
  rankDialects,
  sampleAs,
  separatorName,
} from './dialect.ts';
export type { Sampled } from './dialect.ts';
export { LineDecoder, decodeText, decodeWhole } from './encoding.ts';
export { UnreadableFileException } from './errors.ts';
export { findJsonError, parseExactJson } from './json.ts';
export { TextReader, readLines } from './reader.ts';
export { isBlank, readRecords, type Dialect, type TextRecord } from './records.ts';
