/**
 * The master's procedures. The work starts at once. If it ends within FIRST_ANSWER_MS, a failure is
 * the response to the request. Otherwise the client gets the procedure's id and polls for the
 * result. A request that repeats a nonce gets the first request's procedure, unless that failed
 * with a retryable error.
 */
import { toError } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import type { Encodable } from '../../protocol/hbase/admin/schema.ts';
import { exceptionOf } from '../rpc/exceptions.ts';

/** GetProcedureResultResponse.State. */
const RESULT = { notFound: 0, running: 1, finished: 2 } as const;
/** ProcedureState. */
const STATE = { runnable: 2, success: 6, failed: 7 } as const;

/** The request gets its response after this time at the latest, well before a client's timeout. */
const FIRST_ANSWER_MS = 5_000;
/** Limits the finished procedures that are kept for clients that poll. */
const KEPT_MAX = 1_000;

interface Procedure {
  readonly id: number;
  readonly kind: string;
  readonly owner: string;
  readonly submittedMs: number;
  updatedMs: number;
  isDone: boolean;
  error: Error | null;
  result: Uint8Array | null;
  readonly done: Promise<void>;
}

interface ProcedureRequest {
  /** The name of HBase's class for such a procedure, which lists show. */
  readonly kind: string;
  readonly owner: string;
  /** The request's nonce, or null if it has none. */
  readonly nonce: string | null;
  /** A failure is reported only in the procedure's result. */
  readonly failsLater?: boolean;
}

/** A procedure's work. It may return a message, which becomes the procedure's result. */
export type Work = () => Promise<Uint8Array | void>;

export class Procedures {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #byId = new Map<number, Procedure>();
  readonly #byNonce = new Map<string, Procedure>();
  #lastId = 0;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** Returns a new procedure id. Locks take theirs from here too. */
  takeId(): number {
    return ++this.#lastId;
  }

  /**
   * Runs the work and returns its id. Throws the work's error if it fails within FIRST_ANSWER_MS,
   * unless the request has `failsLater`.
   */
  async run(request: ProcedureRequest, work: Work): Promise<number> {
    const { nonce } = request;
    const known = nonce === null ? undefined : this.#byNonce.get(nonce);
    const procedure = known ?? this.#start(request, work);
    if (nonce !== null) this.#byNonce.set(nonce, procedure);
    await this.#firstAnswer(procedure);
    const { id, error } = procedure;
    if (error === null || request.failsLater === true) return id;
    // Forget the nonce, or each retry of the client would get this same error.
    const isRetried = nonce !== null && !exceptionOf(error).doNotRetry;
    if (isRetried && this.#byNonce.get(nonce) === procedure) this.#byNonce.delete(nonce);
    throw error;
  }

  #start({ kind, owner }: ProcedureRequest, work: Work): Procedure {
    const nowMs = this.#env.clock.nowMs();
    const finish = (error: Error | null, result?: Uint8Array | void): void => {
      procedure.result = result ?? null;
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
      result: null,
      done: work().then(
        (result) => finish(null, result),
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
    const { submittedMs, updatedMs, isDone, error, result } = procedure;
    const failure = error === null ? null : describeFailure(error);
    const state = isDone ? RESULT.finished : RESULT.running;
    return { state, submittedMs, updatedMs, result, failure };
  }

  /** Returns the running and the kept procedures, the newest last. */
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
