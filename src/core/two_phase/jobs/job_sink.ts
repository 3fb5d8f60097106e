/**
 * The names and records of job sinks. A job sink is one sink of one submitted Flink job, with all
 * its subtasks and restarts. A stream is a job sink together with those that resume from its
 * checkpoints. The HTTP API and the stored records call a job sink's id `run`.
 *
 *     job sink  JOB:SINK
 *     producer  run:JOB:SINK:SUBTASK
 *     label     PREFIX-SUBTASK-CHECKPOINT-EPOCH
 *
 * A checkpoint holds the labels up to its own id. Version 0.1 of the Flink connector writes the
 * same labels without a job sink.
 */
import type { LedgerRecord } from '../ledger.ts';

/** The forms of a job's or sink's id, of a job sink, and of a label prefix. */
export const JOB_SINK_NAMES: Readonly<Record<'id' | 'jobSink' | 'prefix', RegExp>> = {
  id: /^[\w.-]{1,100}$/,
  jobSink: /^[\w.-]{1,100}:[\w.-]{1,100}$/,
  prefix: /^[\w.:-]{1,200}$/,
};
const PRODUCER = /^run:([^:]+:[^:]+):\d+$/;
const LABEL = /^(.+)-(\d{1,9})-(\d{1,15})-\d{1,18}$/;

/** The state that a subtask starts from. */
export interface Origin {
  /** The job sink that took the checkpoint; null without state, and for a writer that has none. */
  readonly run: string | null;
  readonly table: string;
  readonly prefix: string;
  /** 0 for a start without state. */
  readonly checkpoint: number;
  /** Every transaction that the subtask began after the checkpoint has a greater id. */
  readonly after: bigint;
}

/** Stored in the transaction status table as JSON, so 64-bit numbers are decimal text. */
export interface JobSinkRecord {
  readonly id: string;
  readonly table: string;
  readonly prefix: string;
  readonly stream: string;
  /** Below the ids of all its transactions. */
  readonly since: string;
  readonly allowReplay: boolean;
  /** Null until a subtask with state joins. `after` is how far the replay check has come. */
  readonly origin: (Omit<Origin, 'after'> & { readonly after: string }) | null;
  /** It has taken over its prefix and its stream. */
  readonly isActive: boolean;
  /** The time of its last join or begin, to within a day. Absent in the records of release 0.2. */
  readonly usedMs?: number;
}

/** The members of a transaction that say which sink wrote it. */
export type Written = Pick<LedgerRecord, 'namespace' | 'label' | 'producer' | 'tables'>;

export interface Writer {
  readonly jobSink: string | null;
  readonly prefix: string;
  readonly subtask: number;
  readonly checkpoint: number;
}

/** Returns the producer whose epoch counts the attempts of all job sinks with this prefix. */
export const epochCounterOf = (prefix: string): string => `run:${prefix}:epochs`;

export const producerPrefixOf = (jobSink: string): string => `run:${jobSink}:`;

export const producerOf = (jobSink: string, subtask: number): string =>
  `${producerPrefixOf(jobSink)}${subtask}`;

export const jobSinkOf = (producer: string | null | undefined): string | null =>
  PRODUCER.exec(producer ?? '')?.[1] ?? null;

export const jobOf = (jobSink: string | null): string | null => jobSink?.split(':')[0] ?? null;

/** Returns null for a transaction that no exactly-once sink wrote. */
export function parseWriter({
  namespace,
  label,
  producer,
}: Omit<Written, 'tables'>): Writer | null {
  const match = namespace === 'default' ? LABEL.exec(label) : null;
  if (match === null) return null;
  const [subtask, checkpoint] = [Number(match[2]), Number(match[3])];
  return { jobSink: jobSinkOf(producer), prefix: match[1]!, subtask, checkpoint };
}
