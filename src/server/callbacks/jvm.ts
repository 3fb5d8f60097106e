/**
 * The calls to the kit's JVM. A call is the line `call BASE64` on standard output, and its reply
 * the line `reply BASE64` on standard input. Integers are big-endian, and a cell is a KeyValue.
 *
 *     call     u8 operation · u32 object id · arguments
 *     reply    u8 0 · result    or    u8 1 (retryable) or 2 (not) · Java's stack trace in UTF-8
 *
 *     operation         arguments                          result
 *     RELEASE           u32 id, repeated
 *     OPEN_COMPARATOR   Comparator message                 u8 its value is empty
 *     COMPARE           a cell's value                     i8 sign
 *     OPEN_FILTER       u8 reversed · u8 scan · Filter     u8 hasFilterRow
 *     RESET
 *     FILTER_ROW_KEY    cell                               u8 boolean
 *     FILTER_CELL       cell                               u8 FilterCode
 *     TRANSFORM_CELL    cell                               cell; nothing if it is the same
 *     NEXT_CELL_HINT    cell                               cell; nothing for null
 *     FILTER_ROW_CELLS  u32 length · cell, repeated        the same
 *     FILTER_ROW                                           u8 boolean
 *     IS_ESSENTIAL      family                             u8 boolean
 *
 * From OPEN_FILTER on, one more byte ends the result: `filterAllRemaining` after the call.
 */
import { DoNotRetryIOException } from '../../base/model/index.ts';
import { JavaException } from '../rpc/exceptions.ts';

export const REPLY_PREFIX = 'reply ';

const RELEASE = 0;
export const OPEN_COMPARATOR = 1;
export const COMPARE = 2;
export const OPEN_FILTER = 3;
export const RESET = 4;
export const FILTER_ROW_KEY = 5;
export const FILTER_CELL = 6;
export const TRANSFORM_CELL = 7;
export const NEXT_CELL_HINT = 8;
export const FILTER_ROW_CELLS = 9;
export const FILTER_ROW = 10;
export const IS_ESSENTIAL = 11;

const SUCCEEDED = 0;
const RETRYABLE = 1;

/** Returns the four bytes of a length or an id. */
export function u32Bytes(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** Returns the error for a malformed reply, or for a cell that cannot be sent. */
export const badReply = (fault: string): Error =>
  new DoNotRetryIOException(`a filter or comparator in the test's JVM gave a bad result: ${fault}`);

export class Jvm {
  readonly #exchange: (line: string) => string;
  readonly #unused: number[] = [];
  /**
   * A filter is not notified when its read ends, so its Java object lives until it is collected.
   */
  readonly #owners = new FinalizationRegistry<number>((id) => this.#unused.push(id));
  #lastId = 0;

  constructor(exchange: (line: string) => string) {
    this.#exchange = exchange;
  }

  /** Returns the id for a Java object that is kept for as long as `owner` is. */
  newId(owner: object): number {
    if (this.#unused.length > 0) {
      this.call(RELEASE, 0, Buffer.concat(this.#unused.splice(0).map(u32Bytes)));
    }
    this.#owners.register(owner, ++this.#lastId);
    return this.#lastId;
  }

  /** Returns the operation's result. Throws JavaException for what the user's code threw. */
  call(operation: number, id: number, ...parts: readonly Uint8Array[]): Buffer {
    const call = Buffer.concat([Uint8Array.of(operation), u32Bytes(id), ...parts]);
    const reply = Buffer.from(this.#exchange(`call ${call.toString('base64')}`), 'base64');
    if (reply.length < (operation === RELEASE ? 1 : 2)) throw badReply('it is empty');
    if (reply[0] === SUCCEEDED) return reply.subarray(1);
    throw new JavaException(reply.toString('utf8', 1), reply[0] === RETRYABLE);
  }
}
