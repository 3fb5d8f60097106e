/**
 * Procedures. The work is done at once; what takes longer than a client should wait for one
 * answer goes on under its number, and the client polls. A failure that comes before the first answer is that answer. A
 * request that is repeated (same nonce) gets the number of the first, unless that was answered with a failure that asks for a repeat.
 */
import { toError } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import type { Encodable } from '../../wire/admin/schema.ts';
import { exceptionOf } from '../rpc/exceptions.ts';

/** GetProcedureResultResponse.State. */
const RESULT = { notFound: 0, running: 1, finished: 2 } as const;
/** ProcedureState. */
const STATE = { runnable: 2, success: 6, failed: 7 } as const;

/** A first answer is given after this, done or not: well below a client's time-out. */
const FIRST_ANSWER_MS = 5_000;
/** Finished procedures that are remembered; more than clients ever poll. */
const KEPT_MAX = 1_000;

interface Procedure {
  readonly id: number;
  readonly kind: string;
  readonly owner: string;
  readonly submittedMs: number;
  updatedMs: number;
  isDone: boolean;
  error: Error | null;
  readonly done: Promise<void>;
}

export interface ProcedureRequest {
  /** What is told of it in lists: HBase's class of such a procedure. */
  readonly kind: string;
  readonly owner: string;
  /** Of the request; null: it has none. */
  readonly nonce: string | null;
  /** Its failure is told by its result only. */
  readonly failsLater?: boolean;
}

export class Procedures {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #byId = new Map<number, Procedure>();
  readonly #byNonce = new Map<string, Procedure>();
  #lastId = 0;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** A number of its own for what is told as a procedure and kept elsewhere. */
  takeId(): number {
    return ++this.#lastId;
  }

  /** Runs the work and answers its number. Throws what it throws, if that is soon. */
  async run(request: ProcedureRequest, work: () => Promise<void>): Promise<number> {
    const { nonce } = request;
    const known = nonce === null ? undefined : this.#byNonce.get(nonce);
    const procedure = known ?? this.#start(request, work);
    if (nonce !== null) this.#byNonce.set(nonce, procedure);
    await this.#firstAnswer(procedure);
    const { id, error } = procedure;
    if (error === null || request.failsLater === true) return id;
    // The client will try again with this nonce, and would hear the same until it has no tries left.
    const isRetried = nonce !== null && !exceptionOf(error).doNotRetry;
    if (isRetried && this.#byNonce.get(nonce) === procedure) this.#byNonce.delete(nonce);
    throw error;
  }

  #start({ kind, owner }: ProcedureRequest, work: () => Promise<void>): Procedure {
    const nowMs = this.#env.clock.nowMs();
    const finish = (error: Error | null): void => {
      procedure.isDone = true;
      procedure.error = error;
      procedure.updatedMs = this.#env.clock.nowMs();
    };
    const procedure: Procedure = {
      id: this.takeId(),
      kind,
      owner,
      submittedMs: nowMs,
      updatedMs: nowMs,
      isDone: false,
      error: null,
      done: work().then(
        () => finish(null),
        (error: unknown) => finish(toError(error)),
      ),
    };
    this.#byId.set(procedure.id, procedure);
    this.#forgetOld();
    return procedure;
  }

  async #firstAnswer(procedure: Procedure): Promise<void> {
    let timer = { cancel: (): void => undefined };
    const late = new Promise<void>((resolve) => {
      timer = this.#env.timers.after(FIRST_ANSWER_MS, resolve);
    });
    await Promise.race([procedure.done, late]);
    timer.cancel();
  }

  #forgetOld(): void {
    for (const procedure of this.#byId.values()) {
      if (this.#byId.size <= KEPT_MAX) break;
      if (procedure.isDone) this.#byId.delete(procedure.id);
    }
    for (const [nonce, procedure] of this.#byNonce) {
      if (this.#byNonce.size <= KEPT_MAX) break;
      if (procedure.isDone) this.#byNonce.delete(nonce);
    }
  }

  result(id: number): Encodable<'ProcedureResult'> {
    const procedure = this.#byId.get(id);
    if (procedure === undefined) return { state: RESULT.notFound };
    const { submittedMs, updatedMs, isDone, error } = procedure;
    const failure = error === null ? null : describeFailure(error);
    return { state: isDone ? RESULT.finished : RESULT.running, submittedMs, updatedMs, failure };
  }

  /** Returns all that are remembered, the newest last. */
  list(): Encodable<'ProcedureInfo'>[] {
    return [...this.#byId.values()].map((procedure) => {
      const ended = procedure.error === null ? STATE.success : STATE.failed;
      return describeProcedure(procedure, procedure.isDone ? ended : STATE.runnable);
    });
  }
}

/** `state` is a ProcedureState. */
export function describeProcedure(
  procedure: Pick<Procedure, 'id' | 'kind' | 'owner' | 'submittedMs' | 'updatedMs'>,
  state: number,
): Encodable<'ProcedureInfo'> {
  const { id, kind, owner, submittedMs, updatedMs } = procedure;
  const className = `org.apache.hadoop.hbase.master.procedure.${kind}`;
  return { className, procId: id, submittedMs, owner, state, updatedMs };
}

/** A request that a client may repeat. */
export interface Nonced {
  readonly nonceGroup: string | undefined;
  readonly nonce: string | undefined;
}

/** Returns the key under which a repeat is recognised; null without a nonce. */
export function nonceOf({ nonceGroup = '0', nonce = '0' }: Nonced): string | null {
  return nonce === '0' ? null : `${nonceGroup} ${nonce}`;
}

function describeFailure(error: Error): Encodable<'Failure'> {
  const { className, stackTrace } = exceptionOf(error);
  return {
    source: 'cellar',
    cause: { className, message: stackTrace.slice(className.length + 2) },
  };
}
