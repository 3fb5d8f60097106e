/** The terms of a run: parts hold datasets, datasets hold workloads, and a workload is a list of turns. */
import type { Mix as Shares, Shape } from '../../../src/cli/bench/driver.ts';

/** The table that a dataset's workloads share. */
export interface Layout extends Shape {
  /** The stores are those of `bench/workloads/applications`, and hold this kind of row. */
  readonly application?: RowKind;
  /** The stores are those of `bench/workloads/queries`. */
  readonly isQueried?: true;
  /** The stores are those of `bench/workloads/transactions`, and keep these books. */
  readonly books?: Books;
  /** The stores are those of `bench/workloads/level`. */
  readonly isLevel?: true;
}

/** `profiles` are people with absent fields, text that is not ASCII, and a TTL. */
export type RowKind = 'people' | 'profiles' | 'members' | 'accounts' | 'texts' | 'blobs';

/** The peers run both kinds of TPC-C alike. */
export type Books = 'ledger' | 'tpcc' | 'tpcc-prefix' | 'tpcc-prefix-exact';

/** Operations that callers repeat. The Java client takes `one` for the key of the counter. */
export interface Mix extends Omit<Shares, 'keys' | 'modify'> {
  readonly callers: number;
  readonly keys: 'uniform' | 'zipf' | 'missing' | 'ascending' | 'one';
}

/** What an application writes to all rows. A `cache` reads them instead, and `edits` changes some. */
export type Filling =
  | 'people'
  | 'unordered-people'
  | 'replaced-people'
  | 'cache'
  | 'members'
  | 'edits'
  | 'members-cache'
  | 'values'
  | 'values-cache'
  | 'jobs'
  | 'accounts';
export type Operation =
  | 'get-person'
  | 'scan-people'
  | 'get-member'
  | 'scan-members'
  | 'get'
  | 'job'
  | 'transfer'
  | 'count';
/** A short use of a store, timed from its open on. Each `first-put` has a new process. */
export type Session = 'unit-test' | 'visit' | 'first-put';

export type Totals = 'sum-groups' | 'sum-index';

export type Query =
  | 'count'
  | 'count-equal'
  | 'count-between'
  | 'count-in'
  | 'where'
  | 'stall'
  | 'watch'
  | 'select'
  | 'where-edited'
  | 'update'
  | 'index-build'
  | 'index-count'
  | `${'' | 'second-'}${Totals}`
  | 'load-csv'
  | 'test';

export type FirstQuery = 'count' | 'count-equal' | 'where' | 'index-count' | Totals;

/** A write of all keys: in atomic batches of so many facts each, or by one `clear`. */
export type LevelWrite =
  | { readonly type: 'put' | 'del'; readonly facts: number; readonly callers: number }
  | { readonly type: 'clear' };

export interface Timing {
  readonly warmMs: number;
  readonly turnMs: number;
  readonly turns: number;
}

/** The turns of a workload of first reads. Each has a new process. */
export const RESTARTS = 3;

/** One store's uninterrupted piece of work. `from` and `to` are row numbers, `to` exclusive. */
export type Turn =
  | { readonly kind: 'fill'; readonly filling: Filling }
  | { readonly kind: 'repeat'; readonly operation: Operation; readonly ms: number }
  | { readonly kind: 'query'; readonly query: Query; readonly ms: number }
  /** The first reads of a new process, timed once the store is open. */
  | { readonly kind: 'first-reads'; readonly operation: Operation; readonly count: number }
  | { readonly kind: 'first-query'; readonly query: FirstQuery }
  | { readonly kind: 'level'; readonly write: LevelWrite }
  /** With `audits`, the books are checked after the timed work. */
  | {
      readonly kind: 'transact';
      readonly callers: number;
      readonly ms: number;
      readonly audits: boolean;
    }
  /** Scans the whole table with a filter on one column's value. */
  | { readonly kind: 'search'; readonly ms: number }
  | { readonly kind: 'session'; readonly session: Session }
  | { readonly kind: 'load' | 'read-once'; readonly from: number; readonly to: number }
  | { readonly kind: 'mix'; readonly mix: Mix; readonly ms: number }
  /** Overwrites random rows beside timed gets. `get-wait` then gives their 99th percentile. */
  | { readonly kind: 'overwrite'; readonly rows: number }
  /** Works at a fixed rate. `served` then gives the other costs of that turn. */
  | { readonly kind: 'serve'; readonly ms: number }
  | { readonly kind: 'served'; readonly cost: 'peakMebibytes' | 'cpuPercent' }
  | { readonly kind: 'idle-memory' | 'idle-cpu'; readonly ms: number }
  /** `settle` waits for background work. `drain` is a flush whose time counts towards a rate. */
  | { readonly kind: 'settle' | 'drain' | 'cold-restart' }
  | { readonly kind: 'reopen' | 'close' | 'restart' | 'start' | 'flush' }
  | { readonly kind: 'memory' | 'disk' | 'written' | 'get-wait' };

/** A turn's result: a rate with the seconds it was held, or a time or size with 0 seconds. */
export interface Sample {
  readonly value: number;
  readonly seconds: number;
}

export type Unit = 'op/s' | 'rows/s' | 'ms' | 'MiB' | '% of a core';

export interface Workload {
  readonly id: string;
  readonly title: string;
  readonly unit: Unit;
  /** Later workloads need its rows, so it runs even if it was not selected. */
  readonly loads?: true;
  /** After a load, background work may begin as late as this. */
  readonly quietMs?: number;
  /** Turns before the measured ones. Their samples are dropped. */
  readonly warmUp: readonly Turn[];
  readonly turns: readonly Turn[];
}

export interface Dataset {
  readonly id: string;
  readonly title: string;
  readonly layout: Layout;
  readonly workloads: readonly Workload[];
  /** Contestants that do not take part. */
  readonly without?: readonly string[];
}

/** Factors on the rows and the durations of a run; 1 is the full size. */
export interface Scale {
  readonly rows: number;
  readonly time: number;
}

/** A store or server with one dataset's table, ready to take turns. */
export interface Contestant {
  readonly name: string;
  take(turn: Turn): Promise<Sample>;
  /** Runs before each workload, untimed. */
  prepare?(): Promise<void>;
  /** Starts a CPU profile under this name, or ends it with `null`. */
  profile?(name: string | null): Promise<void>;
  /** Releases the dataset. */
  close(): Promise<void>;
}

/** The contestants of a part of the run. */
export interface Field {
  readonly names: readonly string[];
  /** The version of each peer. */
  readonly versions: Readonly<Record<string, string>>;
  /** Returns a contestant with an empty table. */
  enter(name: string, layout: Layout): Promise<Contestant>;
  close(): Promise<void>;
}
