/**
 * One attempt of a transaction on a Cellar server. Puts and deletes are checked here, against the
 * shapes of the server's tables, and are sent before the next read or with the commit.
 */
import { OperationList, transactionTable } from '../../front/index.ts';
import type { TransactRequest, TransactionBackend, WorkOutcome } from '../../front/index.ts';
import { isError } from '../../io/index.ts';
import {
  TableNotFoundException,
  TransactionConflictException,
  canonicalTableName,
  toValueBytes,
} from '../../model/index.ts';
import type { Nonce, TransactTable } from '../../model/index.ts';
import { checkCells, checkRow } from '../../mutation/index.ts';
import type { CallerMutation, TableShape } from '../../mutation/index.ts';
import type {
  QueuedWrite,
  TableShapes,
  TransactStep,
  WorkStep,
} from '../../wire/extension/index.ts';
import { TimeoutException } from '../errors.ts';
import { WriteArguments, nonceOf, readOptions, scanOptions } from './arguments.ts';
import type { HiddenListener, MethodCall } from './arguments.ts';
import type { Invoker } from './invoker.ts';

const SESSION = ['session'] as const;

export class RemoteAttempt {
  readonly #invoker: Invoker;
  readonly #request: TransactRequest;
  readonly #step: WorkStep;
  /** Null with a server of an earlier release, which refuses a write only when it arrives. */
  readonly #shapes: TableShapes | null;
  readonly #operations = new OperationList();
  readonly #arguments = new WriteArguments(null);
  readonly #writes: QueuedWrite[] = [];
  /** Those that the commit may have; undefined if a lost transaction is not run again. */
  readonly #nonces: Nonce[] | undefined;
  #needsDefault = false;

  constructor(
    invoker: Invoker,
    request: TransactRequest,
    step: WorkStep,
    shapes: TableShapes | null,
    nonce: Nonce | undefined,
  ) {
    const own = nonce === undefined ? [] : [nonce];
    this.#nonces = invoker.session.settings.retryWrites ? own : undefined;
    this.#invoker = invoker;
    this.#request = request;
    this.#step = step;
    this.#shapes = shapes;
  }

  get listeners(): readonly HiddenListener[] {
    return this.#arguments.listeners;
  }

  /** Runs the work and all operations that it begins. Never rejects. */
  run<T>(work: (tx: never) => Promise<T>): Promise<WorkOutcome<T>> {
    const { region } = this.#request;
    const table = (name: string): TransactTable =>
      transactionTable(this.#operations, this.#backend(canonicalTableName(name)));
    return this.#operations.runWork(() =>
      work((region ? table(region.table) : { table }) as never),
    );
  }

  #backend(name: string): TransactionBackend {
    const table = this.#request.region === null ? name : null;
    const shape = this.#shapeOf(name, table);
    const { region } = this.#step;
    return {
      name,
      keepsOrder: shape !== null,
      get: (row, spec) => this.#call(table, ['get', row, readOptions({ spec, asOf: undefined })]),
      scan: (spec) => this.#call(table, ['scan', scanOptions({ spec, asOf: undefined })]),
      checkWrite: (mutation) => {
        if (region) checkRow(mutation.row, { name }, region, 'transact');
        if (shape !== null) checkCells(shape, mutation);
      },
      write: (mutation) => void this.#writes.push([table, ...this.#note(mutation)] as QueuedWrite),
      change: async (mutation) => {
        const values = this.#call<Record<string, Uint8Array | bigint>>(table, this.#note(mutation));
        // The server may have applied a change whose response did not come.
        const ifLost = (error: unknown): unknown =>
          error instanceof TimeoutException ? values : null;
        this.#operations.require(values.catch(ifLost));
        return Object.values(await values).map((value) => toValueBytes(value));
      },
    };
  }

  /** Throws what `tx.table` throws on an embedded store. */
  #shapeOf(name: string, table: string | null): TableShape | null {
    if (this.#shapes === null) return null;
    const shape = this.#shapes.tables.get(name);
    if (shape !== undefined && !isError(shape)) return shape;
    // If the table was created or altered during this attempt, its use makes the server retry.
    this.#send([], table, ['scan', { limit: 0 }]).catch(() => undefined);
    throw shape ?? new TableNotFoundException(`Table '${name}' was not found`);
  }

  #note(mutation: CallerMutation): MethodCall {
    if (mutation.nonce !== null) this.#nonces?.push(nonceOf(mutation.nonce));
    this.#needsDefault ||= mutation.durability === 0 && this.#request.durability === 0;
    return this.#arguments.mutation(mutation);
  }

  /** The queued writes go ahead in a call of their own, whose failure `work` cannot catch. */
  #call<T>(table: string | null, call: MethodCall): Promise<T> {
    const last = this.#writes.pop();
    if (last !== undefined) {
      const [lastTable, ...lastCall] = last;
      this.#operations.require(this.#send(this.#writes.splice(0), lastTable, lastCall));
    }
    return this.#send([], table, call);
  }

  /** If the socket is lost, so is the transaction: the repeated call fails with that. */
  #send<T>(writes: QueuedWrite[], table: string | null, [method, ...args]: MethodCall): Promise<T> {
    return this.#invoker.read(SESSION, 'transactCall', this.#step.id, writes, table, method, args);
  }

  /** Ends the attempt, and returns what the server made of it. */
  async finish(outcome: WorkOutcome<unknown>): Promise<TransactStep> {
    const invoker = this.#invoker;
    const { id } = this.#step;
    const nonces = this.#nonces;
    try {
      if ('error' in outcome)
        return await invoker.read(SESSION, 'transactEnd', id, null, nonces && []);
      return await invoker.invoke({
        target: SESSION,
        method: 'transactEnd',
        args: [id, this.#writes, nonces],
        isRepeatable: nonces === undefined ? false : 'write',
        needsDefault: this.#needsDefault,
      });
    } catch (error) {
      void invoker.release(id);
      const isVerdict = error instanceof TransactionConflictException;
      throw 'error' in outcome && !isVerdict ? outcome.error : error;
    }
  }
}
