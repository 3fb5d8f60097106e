/**
 * Interactive transactions on a Cellar server. The server runs the embedded transaction and waits
 * within its work while the client runs the caller's. Puts and deletes travel with the next call.
 */
import { IllegalArgumentException, shown } from '../../model/index.ts';
import type {
  Bytes,
  GroupTransaction,
  IncrementOptions,
  Nonce,
  TransactResult,
  TransactTable,
  WideTransaction,
} from '../../model/index.ts';
import { copyArgument } from '../../model/argument_copy.ts';
import { toByteMutation } from '../../mutation/index.ts';
import type { QueuedWrite, TransactStep } from '../../wire/extension/index.ts';
import { ConnectionException } from '../errors.ts';
import type { Invoker } from './invoker.ts';
import { sendableRead } from './reads.ts';

const SESSION = ['session'] as const;
/** Work that makes its holder or server die must not do so for ever. */
const LOSSES_MAX = 10;

export class RemoteAttempt implements WideTransaction {
  readonly #invoker: Invoker;
  readonly #id: string;
  readonly #writes: QueuedWrite[] = [];
  /** Those that the commit may have; undefined if a lost transaction is not run again. */
  readonly #nonces: Nonce[] | undefined;
  #isOver = false;

  constructor(invoker: Invoker, id: string, nonce: Nonce | undefined) {
    const own = nonce === undefined ? [] : [nonce];
    this.#nonces = invoker.session.settings.retryWrites ? own : undefined;
    this.#invoker = invoker;
    this.#id = id;
  }

  table(name: string): TransactTable {
    return { name, ...this.view(name) };
  }

  /** Returns the operations on a table; null stands for the table of `table.transact`. */
  view(table: string | null): GroupTransaction {
    const call = async <T>(method: string, ...args: unknown[]): Promise<T> => {
      this.#checkRunning();
      // If the socket is lost, so is the transaction: the repeated call fails with that.
      return this.#invoker.read(
        SESSION,
        'transactCall',
        this.#id,
        this.#writes.splice(0),
        table,
        method,
        args,
      );
    };
    const queue = (write: QueuedWrite): void => {
      this.#checkRunning();
      this.#writes.push(copyArgument(write));
    };
    const noted = <T extends { readonly nonce?: Nonce } | undefined>(options: T): T => {
      if (options?.nonce !== undefined) this.#nonces?.push({ ...options.nonce });
      return options;
    };
    return {
      get: async (row, options) => call('get', row, sendableRead(options)),
      exists: async (row, options) => call('exists', row, sendableRead(options)),
      scan: async (options) => call('scan', sendableRead(options)),
      check: (...args) => call('check', ...args),
      increment: (row: Bytes, amounts: unknown, options?: IncrementOptions) =>
        call<never>('increment', row, amounts, noted(options)),
      append: (row: Bytes, values: unknown, options?: IncrementOptions) =>
        call<never>('append', row, values, noted(options)),
      put(row, values, options = {}) {
        toByteMutation({ put: row, values, options });
        queue([table, 'put', row, values, noted(options)]);
      },
      delete(row, spec = {}) {
        toByteMutation({ delete: row, spec });
        queue([table, 'delete', row, noted(spec)]);
      },
    };
  }

  #checkRunning(): void {
    if (this.#isOver) throw new IllegalArgumentException('the transaction is over');
  }

  /** Ends the work, and returns what the server made of it. */
  finish(hasFailed: boolean): Promise<TransactStep> {
    this.#isOver = true;
    const nonces = this.#nonces;
    if (hasFailed) return this.#invoker.read(SESSION, 'transactEnd', this.#id, null, nonces && []);
    const how = nonces === undefined ? 'write' : 'writeWithNonces';
    return this.#invoker[how](SESSION, 'transactEnd', this.#id, this.#writes, nonces);
  }
}

/**
 * Runs `work` until the server commits it. `begin` are the table, the target and the options. With
 * `retryWrites`, work whose transaction was lost with its socket runs again.
 */
export async function transactRemotely<T, W>(
  invoker: Invoker,
  begin: readonly unknown[],
  work: (tx: W) => Promise<T>,
  open: (attempt: RemoteAttempt) => W,
): Promise<TransactResult<T>> {
  if (typeof work !== 'function') {
    throw new IllegalArgumentException(`transact takes a function, not ${shown(work)}`);
  }
  let attempts = 0;
  for (let losses = 0; losses < LOSSES_MAX; losses++) {
    const nonce = invoker.repeatsWrites ? invoker.session.takeNonce() : undefined;
    let step = await invoker.read<TransactStep>(SESSION, 'transactBegin', ...begin, nonce);
    let outcome!: { value: T } | { error: unknown };
    while (step.state === 'work') {
      const { id } = step;
      const attempt = new RemoteAttempt(invoker, id, nonce);
      const run = async (): Promise<{ value: T }> => ({ value: await work(open(attempt)) });
      attempts++;
      outcome = await run().catch((error: unknown) => ({ error }));
      try {
        step = await attempt.finish('error' in outcome);
      } catch (error) {
        void invoker.release(id);
        throw 'error' in outcome ? outcome.error : error;
      }
    }
    if (step.state === 'lost') continue;
    if ('error' in outcome) throw outcome.error;
    const { tso } = step as Extract<TransactStep, { state: 'committed' }>;
    return { tso, value: outcome.value, attempts };
  }
  throw new ConnectionException(
    `a transaction lost its connection ${LOSSES_MAX} times, and was not committed`,
  );
}
