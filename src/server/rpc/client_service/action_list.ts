/** The Actions of one region of a batch, kept as offsets into the request and not as objects. */
import { MUTATE_APPEND, MUTATE_PUT } from '../../../base/mutation/index.ts';
import { MalformedMessageException, ProtoReader } from '../../../protocol/hbase/index.ts';

/** Field numbers of Action. */
const MUTATION = 2;
const GET = 3;
const SERVICE_CALL = 4;

export class ActionList {
  /** Some action is a get or a service call. */
  hasReads = false;
  hasMutations = false;
  readonly #buf: Uint8Array;
  readonly #probe: ProtoReader;
  /** The start and end offset of each action. */
  readonly #bounds: number[] = [];

  constructor(request: Uint8Array) {
    this.#buf = request;
    this.#probe = new ProtoReader(request);
  }

  get count(): number {
    return this.#bounds.length >> 1;
  }

  /** Adds the Action at which the request's reader stands. Throws MalformedMessageException. */
  add(reader: ProtoReader): void {
    const end = reader.enter();
    this.#bounds.push(reader.at, end);
    reader.at = end;
    if (this.isRead(this.count - 1)) this.hasReads = true;
    else this.hasMutations = true;
  }

  /** Returns a new reader of one action. */
  at(index: number): ProtoReader {
    return new ProtoReader(this.#buf, this.#bounds[2 * index], this.#bounds[2 * index + 1]);
  }

  /** Returns whether the action is a get or a service call. Throws MalformedMessageException. */
  isRead(index: number): boolean {
    const probe = this.#probe;
    probe.begin(this.#buf, this.#bounds[2 * index]!, this.#bounds[2 * index + 1]!);
    let isRead = false;
    for (; probe.next(); probe.skip()) {
      if (probe.field === MUTATION) return false;
      isRead ||= probe.field === GET || probe.field === SERVICE_CALL;
    }
    return isRead;
  }

  /** Returns the index after the first increment or append from `from` on, or else `count`. */
  afterNextDelta(from: number): number {
    for (let index = from; index < this.count; index++) {
      const head = this.#mutationHead(index);
      if (head !== null && head.type < MUTATE_PUT) return index + 1;
    }
    return this.count;
  }

  /** Yields the puts and deletes from `from` on, up to `to` or to the next increment or append. */
  *adjacentWrites(from: number, to: number): Generator<{ row: Uint8Array; isPut: boolean }> {
    for (let index = from; index < to; index++) {
      const head = this.#mutationHead(index);
      if (head === null || head.row === null) continue;
      if (head.type < MUTATE_PUT) return;
      yield { row: head.row, isPut: head.type === MUTATE_PUT };
    }
  }

  /** Reads Action { 2 mutation { 1 row · 2 mutate_type } }. Returns null for other actions. */
  #mutationHead(index: number): { row: Uint8Array | null; type: number } | null {
    let head = null;
    try {
      for (const action = this.at(index); action.next();) {
        if (action.field !== MUTATION) {
          action.skip();
          continue;
        }
        head = { row: null as Uint8Array | null, type: MUTATE_APPEND as number };
        for (const mutation = action.message(); mutation.next();) {
          if (mutation.field === 1) head.row = mutation.bytes();
          else if (mutation.field === 2) head.type = mutation.uint32();
          else mutation.skip();
        }
      }
    } catch (error) {
      // The action is refused when it is run.
      if (error instanceof MalformedMessageException) return null;
      throw error;
    }
    return head;
  }
}

interface ActionFields {
  readonly index: number;
  readonly mutation: ProtoReader | null;
  readonly get: ProtoReader | null;
  readonly serviceCall: ProtoReader | null;
}

/** Reads one Action. Throws MalformedMessageException. */
export function readAction(reader: ProtoReader): ActionFields {
  let index = 0;
  let mutation: ProtoReader | null = null;
  let get: ProtoReader | null = null;
  let serviceCall: ProtoReader | null = null;
  while (reader.next()) {
    switch (reader.field) {
      case 1:
        index = reader.uint32();
        break;
      case MUTATION:
        mutation = reader.message();
        break;
      case GET:
        get = reader.message();
        break;
      case SERVICE_CALL:
        serviceCall = reader.message();
        break;
      default:
        reader.skip();
    }
  }
  return { index, mutation, get, serviceCall };
}
