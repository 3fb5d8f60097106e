/** The Actions of one region of a batch, by their places in the request: no object for each lives as long as the batch. */
import { ProtoReader } from '../../../wire/index.ts';

export class ActionList {
  readonly #buf: Uint8Array;
  /** From and to of each. */
  readonly #bounds: number[] = [];

  constructor(request: Uint8Array) {
    this.#buf = request;
  }

  get count(): number {
    return this.#bounds.length >> 1;
  }

  /** Takes the field that a reader of the request has come to. Throws MalformedMessageException. */
  add(reader: ProtoReader): void {
    const end = reader.enter();
    this.#bounds.push(reader.at, end);
    reader.at = end;
  }

  /** A new reader of one of them. */
  at(index: number): ProtoReader {
    return new ProtoReader(this.#buf, this.#bounds[2 * index], this.#bounds[2 * index + 1]);
  }
}
