/** What one batch may make the server hold: a few bytes of a request ask for a whole row, or for an exception with its stack. */
import type { ResultBudget } from '../../../engine/index.ts';
import { Mutex } from '../../../io/index.ts';
import type { Result } from '../../../model/index.ts';
import { ProtoReader } from '../../../wire/index.ts';
import { RemoteException } from '../exceptions.ts';

/** Actions of one request, and its regions. Clients that buffer send some thousands. */
const ACTIONS_MAX = 1_000_000;
const REGIONS_MAX = 100_000;
/** The tag and the length of an empty one. */
const ACTION_SIZE_MIN = 2;
/** Gets that are under way at a time: how large they are is known only when they are done. */
const READS_MAX = 64;
/** About what an exception takes beside its text. */
const FAILURE_BYTES = 1024;

/** Begins a get and gives what it waits for, null if it is done. Neither throws nor rejects. */
type Read = () => Promise<void> | null;

/** Throws DoNotRetryIOException for a MultiRequest of too many actions, MalformedMessageException. */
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

/** The size of a batch's answer. What does not fit is left to the client's next batch. */
export class BatchRoom implements ResultBudget {
  readonly #bytesMax: number;
  #bytes = 0;
  /** One for all that do not fit. */
  #refusal: RemoteException | null = null;
  #reading = 0;
  readonly #later: Read[] = [];
  #laterAt = 0;
  readonly #repeats = new Mutex();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** MultiActionResultTooLarge once the answer is full; null before. */
  get refusal(): RemoteException | null {
    if (this.#bytes <= this.#bytesMax) return null;
    const text = `Max size exceeded CellSize: ${this.#bytes}`;
    return (this.#refusal ??= new RemoteException('MultiActionResultTooLarge', text));
  }

  take(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Takes the room for what a change is going to answer; throws the refusal while nothing is changed yet. */
  readonly admit = (bytes: number): void => {
    const { refusal } = this;
    if (refusal !== null) throw refusal;
    this.take(bytes);
  };

  /** One at a time, since its size is known only when it is read. A repeat that is refused may come again. */
  readAgain(read: () => Promise<Result | null>): Promise<Result | null> {
    return this.#repeats.run(async () => {
      this.admit(0);
      const result = await read();
      this.take(result === null ? 0 : result.packed.length);
      return result;
    });
  }

  /** What an action is answered with that has failed, and changed nothing. */
  failure(error: unknown): unknown {
    const { refusal } = this;
    if (refusal !== null) return refusal;
    this.take(FAILURE_BYTES + (error instanceof Error ? error.message.length : 0));
    return error;
  }

  /** Begins the get, or lets it follow one that is under way. Gives what the batch has to wait for. */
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
