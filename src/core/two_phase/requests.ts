/** Checks callers' arguments. Each check throws BAD_REQUEST, or an error for `asBadRequest`. */
import { TransactionException, checkOptionNames, shown } from '../../base/model/index.ts';
import { fromDuration } from '../../base/model/temporal.ts';
import type { TransactionOptions } from '../../base/model/index.ts';
import { TRANSACTION_OPTIONS } from '../../base/model/transaction_handle.ts';
import type { TransactionKnobs } from './knobs.ts';

const LABEL = /^[A-Za-z0-9_.:-]{1,300}$/;
const JOB_LENGTH_MAX = 300;
const ISOLATIONS: ReadonlySet<string> = new Set(['blind', 'serializable', 'snapshot']);
const BEGIN_NAMES: ReadonlySet<string> = new Set(TRANSACTION_OPTIONS);

export function badRequest(message: string): TransactionException {
  return new TransactionException('BAD_REQUEST', message);
}

export function checkLabel(label: unknown): string {
  if (typeof label === 'string' && LABEL.test(label)) return label;
  throw badRequest(`a label is 1 to 300 of [A-Za-z0-9_.:-], not ${shown(label)}`);
}

export function checkProducer(producer: unknown): string {
  if (typeof producer === 'string' && LABEL.test(producer)) return producer;
  throw badRequest(`a producer is 1 to 300 of [A-Za-z0-9_.:-], not ${shown(producer)}`);
}

function checkJob(job: unknown): string {
  if (typeof job === 'string' && job.length <= JOB_LENGTH_MAX) return job;
  throw badRequest(`job is a name of at most ${JOB_LENGTH_MAX} characters, not ${shown(job)}`);
}

export function checkSeq(seq: unknown): number {
  if (typeof seq === 'number' && Number.isInteger(seq) && seq >= 0 && seq < 2 ** 31) return seq;
  throw badRequest(`seq is an integer from 0 to 2147483647, not ${shown(seq)}`);
}

/** Returns the value, or the default if there is none. Throws BAD_REQUEST. */
function durationOf(name: string, given: unknown, defaultMs: number): number {
  const value = fromDuration(given) as number | undefined;
  if (value === undefined) return defaultMs;
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw badRequest(`${name} is a number of milliseconds, not ${shown(value)}`);
}

/** Some 30,000 years, so that the expiry is a valid Date. */
const PREPARED_MS_MAX = 1e15;

/**
 * Returns the timeout of a `prepare` in whole milliseconds that the status table can store. Throws
 * BAD_REQUEST unless it is a number or the text of one.
 */
export function toPreparedTimeout(given: unknown): number {
  const ms = typeof given === 'string' && given.trim() !== '' ? Number(given) : fromDuration(given);
  if (typeof ms !== 'number' || Number.isNaN(ms)) {
    throw badRequest(`prepared_timeout is a number of milliseconds, not ${shown(given)}`);
  }
  return Math.min(Math.max(0, Math.ceil(ms)), PREPARED_MS_MAX);
}

export interface CheckedBegin {
  readonly label: string;
  readonly namespace: string;
  readonly timeoutMs: number;
  readonly idleTimeoutMs: number;
  readonly preparedTimeoutMs: number;
  readonly isolation: 'blind' | 'serializable' | 'snapshot';
  readonly timestamps: 'commit' | 'load';
  readonly producer: string | null;
  readonly epoch: number | null;
  readonly requestId: string | null;
  readonly job: string | null;
}

export function checkBegin(options: TransactionOptions, knobs: TransactionKnobs): CheckedBegin {
  checkOptionNames(options, BEGIN_NAMES, 'a transaction');
  const isolation = options.isolation ?? 'blind';
  if (!ISOLATIONS.has(isolation)) {
    throw badRequest(`isolation is blind, serializable or snapshot, not ${shown(isolation)}`);
  }
  const timestamps = options.timestamps ?? 'commit';
  if (timestamps !== 'commit' && timestamps !== 'load') {
    throw badRequest(`timestamps is commit or load, not ${shown(timestamps)}`);
  }
  const producer = options.producer === undefined ? null : checkProducer(options.producer);
  const epoch = options.epoch ?? null;
  if (epoch !== null && (!Number.isSafeInteger(epoch) || epoch < 0 || producer === null)) {
    throw badRequest('epoch must be a number that fence returned, and needs its producer');
  }
  const namespace = options.namespace ?? 'default';
  if (typeof namespace !== 'string')
    throw badRequest(`namespace is a name, not ${shown(namespace)}`);
  const preparedSeconds =
    isolation === 'snapshot'
      ? knobs.txn_snapshot_prepared_timeout_second
      : knobs.prepared_transaction_default_timeout_second;
  return {
    label: checkLabel(options.label),
    namespace,
    timeoutMs: durationOf(
      'timeout',
      options.timeoutMs,
      knobs.stream_load_default_timeout_second * 1000,
    ),
    idleTimeoutMs: durationOf(
      'idle_transaction_timeout',
      options.idleTimeoutMs,
      knobs.idle_transaction_timeout * 1000,
    ),
    preparedTimeoutMs: durationOf(
      'prepared_timeout',
      options.preparedTimeoutMs,
      preparedSeconds * 1000,
    ),
    isolation,
    timestamps,
    producer,
    epoch,
    requestId: options.requestId ?? null,
    job: options.job === undefined ? null : checkJob(options.job),
  };
}
