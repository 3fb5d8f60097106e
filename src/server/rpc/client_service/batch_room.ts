/**
 * Bounds the memory of one batch. A few bytes of a request can ask for a whole row, or cause an
 * exception with its text.
 */
import type { ResultBudget } from '../../../core/engine/index.ts';
import { Mutex } from '../../../io/index.ts';
import type { Result } from '../../../base/model/index.ts';
import { ProtoReader } from '../../../protocol/hbase/index.ts';
import { RemoteException } from '../exceptions.ts';

/** Limits of one request's actions and regions. Clients that buffer send a few thousand actions. */
const ACTIONS_MAX = 1_000_000;
const REGIONS_MAX = 100_000;
/** The size of an empty action or region: its tag and its length. */
const ACTION_SIZE_MIN = 2;
/** Limits the gets that run at a time, because their size is known only when they are done. */
const READS_MAX = 64;
/** The approximate size of an exception without its text. */
const FAILURE_BYTES = 1024;

/**
 * Begins a get. Returns a promise of its end, or null if it is done. It never throws or rejects.
 */
type Read = () => Promise<void> | null;

/** Throws DoNotRetryIOException for too many actions or regions, and MalformedMessageException. */
export function checkActionCount(request: Uint8Array): void {
  if (request.length <= ACTION_SIZE_MIN * REGIONS_MAX) return;
  const reader = new ProtoReader(request);
  let regions = 0;
  let actions = 0;
  while (reader.next()) {
    if (reader.field !== 1) {
      reader.skip();
      continue;
    }
    regions++;
    for (const region = reader.message(); region.next(); region.skip()) {
      if (region.field === 3) actions++;
    }
    if (regions <= REGIONS_MAX && actions <= ACTIONS_MAX) continue;
    throw new RemoteException(
      'DoNotRetryIOException',
      `A batch has at most ${ACTIONS_MAX} actions, in ${REGIONS_MAX} parts`,
    );
  }
}

/**
 * The budget of a batch's response. Actions that do not fit are refused, and the client repeats
 * them.
 */
export class BatchRoom implements ResultBudget {
  readonly #bytesMax: number;
  #bytes = 0;
  /** Shared by all actions that do not fit. */
  #refusal: RemoteException | null = null;
  #reading = 0;
  readonly #later: Read[] = [];
  #laterAt = 0;
  readonly #repeats = new Mutex();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** MultiActionResultTooLarge once the response is full, and null before. */
  get refusal(): RemoteException | null {
    if (this.#bytes <= this.#bytesMax) return null;
    const text = `Max size exceeded CellSize: ${this.#bytes}`;
    return (this.#refusal ??= new RemoteException('MultiActionResultTooLarge', text));
  }

  take(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Reserves space for a mutation's result, or throws the refusal before anything is changed. */
  readonly admit = (bytes: number): void => {
    const { refusal } = this;
    if (refusal !== null) throw refusal;
    this.take(bytes);
  };

  /**
   * Reads the result of a repeated mutation. Such reads run one at a time, because their size is
   * known only afterwards. Rejects with the refusal if the response is full.
   */
  readAgain(read: () => Promise<Result | null>): Promise<Result | null> {
    return this.#repeats.run(async () => {
      this.admit(0);
      const result = await read();
      this.take(result === null ? 0 : result.packed.length);
      return result;
    });
  }

  /**
   * Returns the error to report for an action that changed nothing: its own, or else the refusal.
   */
  failure(error: unknown): unknown {
    const { refusal } = this;
    if (refusal !== null) return refusal;
    this.take(FAILURE_BYTES + (error instanceof Error ? error.message.length : 0));
    return error;
  }

  /**
   * Begins the get, or queues it after a running one. Returns a promise that the batch must await,
   * or null.
   */
  read(read: Read): Promise<void> | null {
    if (this.#reading === READS_MAX) {
      this.#later.push(read);
      return null;
    }
    const waited = read();
    if (waited === null) return null;
    this.#reading++;
    return this.#readLater(waited);
  }

  async #readLater(first: Promise<void>): Promise<void> {
    await first;
    while (this.#laterAt < this.#later.length) await this.#later[this.#laterAt++]!();
    this.#reading--;
  }
}
