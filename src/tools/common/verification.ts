/** The options and the result of a verification. */
import type { WorkOptions } from './index.ts';

/** A damaged or missing file. `what` describes the damage. */
export interface Fault {
  readonly path: string;
  readonly what: string;
}

/** The result of verifying backups or an export. They are intact if `faults` is empty. */
export interface VerifyReport {
  readonly files: number;
  readonly bytes: number;
  readonly cells: number;
  readonly faults: readonly Fault[];
}

/** The options of verifying backups or an export, and of merging backups. */
export interface VerifyOptions extends WorkOptions {
  /** Checks only lengths and checksums, and decodes no cells. Default false. */
  readonly quick?: boolean;
}
