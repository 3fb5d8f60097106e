/**
 * One attempt of a transaction on a Cellar server. Puts and deletes are checked here, against the
 * shapes of the server's tables, and are sent before the next read or with the commit.
 *
 * A first attempt may start before its transaction has begun on the server. Until then it knows
 * neither the tables nor its region, so it refuses nothing. It makes those checks when the server
 * responds, and is void if one fails: the work must run again, to get the error where it belongs.
 */
import { NO_BYTES, mapKeyOf } from '../../base/cell/index.ts';
import { OperationList, cutToRegion, TransactionTable } from '../../base/calls/index.ts';
import type {
  PrefixScope,
  TransactRequest,
  TransactionBackend,
  WorkOutcome,
} from '../../base/calls/index.ts';
import { isError, untilAborted } from '../../io/index.ts';
import {
  TableNotFoundException,
  TransactionConflictException,
  canonicalTableName,
} from '../../base/model/index.ts';
import type { Nonce, Result, ScanSpec, TransactTable, KeyedTable } from '../../base/model/index.ts';
import { tenantLengthOf, type SplitGroups } from '../../base/model/descriptors/split_policy.ts';
import { PackedWriter, checkCells, checkRow, methodOfMutation } from '../../base/mutation/index.ts';
import type {
  CallerMutation,
  HiddenListener,
  RegionBounds,
  TableShape,
} from '../../base/mutation/index.ts';
import type {
  QueuedWrite,
  TableShapes,
  TransactStep,
  WorkStep,
} from '../../protocol/cellar/index.ts';
import { TimeoutException } from '../errors.ts';
import { Operation, codeOf } from '../rpc/session.ts';
import { nonceOf, scanOptions, shortReadOptions } from './arguments.ts';
import type { MethodCall } from './arguments.ts';
import type { Invoker } from './invoker.ts';
import { TransactCalls } from './transact_calls.ts';
import type { Begin } from './transact_calls.ts';

const SESSION = ['session'] as const;
const POLL_MS = 1000;
/** The server's time is advanced in these steps, so that quick work sees a test's clock stand still. */
const TIME_STEP_MS = 100;

/** Returns whether the error says only that a call did not reach its transaction. */
const isUnsent = (error: unknown, signal: AbortSignal | undefined): boolean =>
  error === signal?.reason || /^(Connection|Timeout|StoreClosed)Exception$/.test(codeOf(error));

/** The region of an attempt that does not know its own yet. */
const ANY_REGION: RegionBounds = { encodedName: '', startKey: NO_BYTES, endKey: NO_BYTES };

/** What the server has said about an attempt and its tables. */
export interface ServerState {
  readonly step: WorkStep;
  readonly shapes: TableShapes;
}

export class RemoteAttempt {
  /** A name for each row that the work has written. */
  readonly written: Set<string> = new Set();
  /** Whether a check against the tables or the region has failed. */
  hasRefused = false;
  readonly #invoker: Invoker;
  readonly #request: TransactRequest;
  #step: WorkStep;
  #shapes: TableShapes;
  /** The checks that wait for the server's first response; null after that. */
  #unchecked: (() => void)[] | null = null;
  #isVoid = false;
  readonly #calls: TransactCalls;
  readonly #tables = new Map<string, TransactTable>();
  readonly #operations = new OperationList();
  /** Each write is sent as its own part of these bytes. */
  readonly #packed = new PackedWriter();
  readonly #writes: QueuedWrite[] = [];
  /** Those that the commit may have; undefined if a lost transaction is not run again. */
  readonly #nonces: Nonce[] | undefined;
  #startMs: number;

  /** With `begin`, the state is that of an earlier transaction. */
  constructor(
    invoker: Invoker,
    request: TransactRequest,
    { step, shapes }: ServerState,
    nonce: Nonce | undefined,
    begin: ((...args: Parameters<Begin>) => Promise<ServerState>) | null,
  ) {
    const own = nonce === undefined ? [] : [nonce];
    this.#nonces = invoker.session.settings.retryWrites ? own : undefined;
    this.#invoker = invoker;
    this.#request = request;
    this.#step = step;
    this.#startMs = invoker.session.env.clock.monotonicMs();
    this.#shapes = shapes;
    if (begin !== null) {
      this.#unchecked = [];
      this.#step = { ...step, region: request.region && ANY_REGION };
    }
    this.#calls = new TransactCalls(
      invoker,
      begin === null ? step : async (calls) => this.#confirm(await begin(calls)),
    );
  }

  #confirm({ step, shapes }: ServerState): WorkStep {
    const unchecked = this.#unchecked!;
    this.#unchecked = null;
    this.#step = step;
    this.#shapes = shapes;
    this.#startMs = this.#invoker.session.env.clock.monotonicMs();
    try {
      for (const check of unchecked) check();
    } catch {
      this.#isVoid = true;
    }
    return step;
  }

  /** Runs a check of the server's state, and throws as that does. Defers it while that is unknown. */
  #check(check: () => void): void {
    if (this.#unchecked !== null) return void this.#unchecked.push(check);
    try {
      check();
    } catch (error) {
      this.hasRefused = true;
      throw error;
    }
  }

  /** Returns whether the outcome of `run` counts, and otherwise ends the transaction. Throws as its begin does. */
  async isValid(): Promise<boolean> {
    const { id } = await this.#calls.begun;
    if (this.#isVoid) void this.#invoker.release(id);
    return !this.#isVoid;
  }

  get listeners(): readonly HiddenListener[] {
    return this.#packed.listeners;
  }

  /** Runs the work and all operations that it begins. Never rejects. */
  run<T>(work: (tx: never) => Promise<T>): Promise<WorkOutcome<T>> {
    const { region } = this.#request;
    const boundsNow = (): RegionBounds => this.#step.region!;
    const keyedNow = (): KeyedTable => this.#findShape(region!.table) ?? { name: region!.table };
    const prefix: PrefixScope | null = region && {
      table: region.table,
      target: region.target,
      covers: region.covers,
      testPolicy: (test) => this.#testPolicy(region.table, test),
      tenantLength: () => this.#tenantLength(region.table, region.target as Uint8Array),
      get bounds() {
        return boundsNow();
      },
      get keyed() {
        return keyedNow();
      },
    };
    const table = (given: string): TransactTable => {
      const name = canonicalTableName(given);
      const known =
        this.#tables.get(name) ??
        new TransactionTable(this.#operations, this.#backend(name), prefix, this.#request.mistakes);
      this.#tables.set(name, known);
      return known;
    };
    return this.#operations.runWork(() =>
      work((region ? table(region.table) : { table }) as never),
    );
  }

  /** Returns null for a table that is absent or cannot be used. */
  #findShape(name: string): TableShape | null {
    const shape = this.#shapes.get(name);
    return shape === undefined || isError(shape) ? null : shape;
  }

  #testPolicy(name: string, test: (groups: SplitGroups) => boolean): boolean | Promise<boolean> {
    const groups = this.#findShape(name)?.splitGroups;
    if (groups === undefined) return false;
    if (this.#unchecked === null) return test(groups);
    // A guessed policy or region must not cause a report. Under `strict`, the next attempt throws it.
    const again = (): boolean | Promise<boolean> => this.#testPolicy(name, test);
    if (!this.#request.mistakes.isStrict)
      return test(groups) && this.#calls.begun.then(again, () => false);
    this.#unchecked.push(() => void (this.#isVoid ||= again() !== false));
    return false;
  }

  #tenantLength(name: string, target: Uint8Array): number {
    const known = (): number => tenantLengthOf(this.#findShape(name)?.splitGroups ?? {}, target);
    const length = known();
    // The work runs again if the guessed policy was wrong.
    this.#unchecked?.push(() => void (this.#isVoid ||= known() !== length));
    return length;
  }

  #backend(name: string): TransactionBackend {
    const table = this.#request.region === null ? name : null;
    try {
      this.#check(() => this.#shapeOf(name));
    } catch (error) {
      // If the table was created or altered during this attempt, its use makes the server retry.
      const use = this.#calls.send([[], table, 'scan', [{ limit: 0 }]]);
      this.#operations.require(use.catch(() => undefined));
      throw error;
    }
    const write = (mutation: CallerMutation): void =>
      void this.#writes.push([table, ...this.#note(name, mutation)] as QueuedWrite);
    return {
      name,
      keepsOrder: true,
      nowMs: () => this.#nowMs(),
      get: (row, spec) => this.#call(table, ['get', row, shortReadOptions(spec)]),
      exists: (row, spec) => this.#call(table, ['exists', row, shortReadOptions(spec)]),
      scan: (spec) => untilAborted(spec.signal, () => this.#scan(table, spec)),
      checkWrite: (mutation) =>
        this.#check(() => {
          const { region } = this.#step;
          const shape = this.#shapeOf(name);
          if (region) checkRow(mutation.row, shape, region, 'transact');
          checkCells(shape, mutation);
        }),
      write,
      replace: write,
      change: (mutation) => {
        const values = this.#call<Uint8Array[]>(table, this.#note(name, mutation));
        // The server may have applied a change whose response did not come.
        const ifLost = (error: unknown): unknown =>
          error instanceof TimeoutException ? values : null;
        this.#operations.require(values.catch(ifLost));
        return values;
      },
    };
  }

  #scan(table: string | null, spec: ScanSpec): Promise<Result[]> {
    const call: MethodCall = ['scan', scanOptions({ spec, asOf: undefined })];
    const results = this.#call<Result[]>(table, call, Boolean(spec.signal));
    if (this.#unchecked === null || spec.limit !== Infinity) return results;
    // Without the bounds, a scan is not cut to its region, and may be refused although its limit excuses it.
    return results.catch((error: unknown) => {
      const { region } = this.#step;
      if (this.#unchecked !== null || !region || codeOf(error) !== 'WrongRegionException')
        throw error;
      // The second scan may see writes that the work has made after the first.
      this.#isVoid = true;
      return this.#scan(table, cutToRegion(region, spec));
    });
  }

  #nowMs(): number {
    this.#isVoid ||= this.#unchecked !== null;
    const { clock } = this.#invoker.session.env;
    const steps = Math.floor((clock.monotonicMs() - this.#startMs) / TIME_STEP_MS);
    return this.#step.nowMs + steps * TIME_STEP_MS;
  }

  /** Throws what `tx.table` throws on an embedded store. */
  #shapeOf(name: string): TableShape {
    const shape = this.#shapes.get(name);
    if (shape !== undefined && !isError(shape)) return shape;
    throw shape ?? new TableNotFoundException(`Table '${name}' was not found`);
  }

  #note(tableName: string, mutation: CallerMutation): [method: string, packed: Uint8Array] {
    if (mutation.nonce !== null) this.#nonces?.push(nonceOf(mutation.nonce));
    this.written.add(`${tableName}/${mapKeyOf(mutation.row)}`);
    const from = this.#packed.length;
    this.#packed.mutation(mutation);
    return [methodOfMutation(mutation), this.#packed.take().subarray(from)];
  }

  /** The queued writes go ahead as an operation of their own, whose failure `work` cannot catch. */
  #call<T>(table: string | null, [method, ...args]: MethodCall, hasSignal = false): Promise<T> {
    // If the server refuses a write of a group, it fails all later reads with that error too.
    if (this.#unchecked !== null) for (const write of this.#writes.splice(0)) this.#send([], write);
    const last = this.#writes.pop();
    if (last !== undefined) this.#send(this.#writes.splice(0), last);
    return this.#calls.send([[], table, method, args], hasSignal);
  }

  #send(earlier: QueuedWrite[], [table, method, ...args]: QueuedWrite): void {
    this.#operations.require(this.#calls.send([earlier, table, method, args]));
  }

  /** Ends the attempt, and returns what the server made of it. */
  async finish(outcome: WorkOutcome<unknown>): Promise<TransactStep> {
    const invoker = this.#invoker;
    const { id } = this.#step;
    const hasFailed = 'error' in outcome;
    const nonces = hasFailed ? this.#nonces && [] : this.#nonces;
    const call = {
      target: SESSION,
      isRepeatable: hasFailed || (nonces !== undefined && 'write'),
    } as const;
    // The wait for a turn is polled, so that the time limit of one call does not end it.
    const waitMs = Math.min(invoker.limits.timeoutMs / 2, POLL_MS);
    try {
      let step = await invoker.invoke<TransactStep>({
        ...call,
        method: 'transactEnd',
        args: [id, hasFailed ? null : this.#writes, nonces, waitMs],
      });
      while (step.state === 'waiting') {
        const args = [id, nonces, waitMs];
        step = await invoker
          .invoke<TransactStep>({ ...call, method: 'transactWait', args })
          .catch((error: unknown) => {
            // A transaction that waits before its commit commits without a further call.
            if (hasFailed || !isUnsent(error, invoker.limits.signal)) throw error;
            throw new Operation(invoker.session, 'transact', invoker.limits).unknown(error);
          });
      }
      return step;
    } catch (error) {
      void invoker.release(id);
      const isVerdict = error instanceof TransactionConflictException;
      throw 'error' in outcome && !isVerdict ? outcome.error : error;
    }
  }
}
