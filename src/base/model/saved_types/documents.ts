/**
 * JSON and MessagePack values. Each encoder accepts only what it knows to come back, and throws
 * IllegalArgumentException for everything else. Null stands for undefined, which holds no data.
 */
import { types } from 'node:util';
import msgpack from 'msgpack-lite';
import { isPlainObject } from '../../../io/index.ts';
import { IllegalArgumentException } from '../errors.ts';

type Format = 'json' | 'msgpack';
type Members = Record<string, unknown>;

/** MessagePack's float 64 of -0. */
const NEGATIVE_ZERO: Uint8Array = Uint8Array.of(0xcb, 0x80, 0, 0, 0, 0, 0, 0, 0);

/** Only its source reveals that a class is built in, or has a private field that is no method. */
const BUILT_IN = /\{\s*\[native code\]\s*\}\s*$/;
const PRIVATE_FIELD = /this\.#[\w$]+(?![\w$(])/;
/**
 * An instance without properties keeps its state elsewhere if a method reads a private field, or
 * hands `this` to a variable or a function. Those of Object and JSON see only properties.
 */
const OUTSIDE_STATE = /\.#[\w$]+(?![\w$(])|=\s*this[,;]|(?<!\b(?:Object|JSON)\.\w+)\(this[,)]/;
/**
 * A tag marks a type of its own, whose properties may be only a part of it. Its code shows more state
 * if it uses a private field, passes `this` on with a value, or looks something up by `this`.
 */
const FURTHER_STATE =
  /\.#[\w$]+(?![\w$(])|\.(?:get|has)\(\s*(?:this|self|that|_this)\s*\)|(?<!\b(?:Object|JSON|Reflect)\.\w+|\.call|\.apply|\.bind)\(\s*this\s*(?:,|\)[.[])/;

const isIndex = (key: string, { length }: unknown[]): boolean =>
  String(Number(key) >>> 0) === key && Number(key) < length;
const isObject = (value: unknown): value is Members => typeof value === 'object' && value !== null;
const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

function refuse(
  format: Format,
  what: string,
  key: string,
  remedy = 'convert it to plain data',
): never {
  const where = key === '' ? '' : ` (member '${key}')`;
  throw new IllegalArgumentException(`${format} cannot hold ${what}${where}: ${remedy}`);
}

function describe(value: unknown): string {
  if (typeof value === 'string') return 'text with half a surrogate pair';
  if (!isObject(value)) return `a ${typeof value}`;
  if (Array.isArray(value)) return 'an array with named members';
  if (tagOf(value) === 'Object' && isPlainObject(value)) return 'the keys of this object';
  const name = value.constructor?.name || tagOf(value);
  return `${/^[AEIO]/.test(name) ? 'an' : 'a'} ${name}`;
}

/** Runs an encoder, whose own errors are for cycles, deep nesting and bigints. */
function encoding(format: Format, encode: () => Uint8Array): Uint8Array {
  try {
    return encode();
  } catch (cause) {
    if (cause instanceof IllegalArgumentException) throw cause;
    throw new IllegalArgumentException(`${format} cannot hold the value: ${String(cause)}`, {
      cause,
    });
  }
}

/**
 * Returns whether the elements of an array, or the own enumerable properties of an object, are all
 * its content. An instance of a class passes if nothing shows that it has other state.
 */
function isData(value: object): boolean {
  const isEnumerable = (key: symbol): boolean =>
    Object.prototype.propertyIsEnumerable.call(value, key);
  if (Object.getOwnPropertySymbols(value).some(isEnumerable)) return false;
  const keys = Object.keys(value);
  // Indexes come before all other keys.
  if (Array.isArray(value)) return keys.length === 0 || isIndex(keys.at(-1)!, value);
  const isBare = keys.length === 0;
  const isTagged = tagOf(value) !== 'Object';
  if (isTagged && (isBare || hasFurtherState(value))) return false;
  if (isPlainObject(value)) return true;
  if (isBare && Reflect.ownKeys(value).length > 0) return false;
  const copy = Object.setPrototypeOf(
    { ...value },
    Object.getPrototypeOf(value) as object,
  ) as object;
  for (let at = value; !isPlainObject(at);) {
    at = Object.getPrototypeOf(at) as object;
    const isClass = Object.hasOwn(at, 'constructor');
    const source = isClass ? String(at.constructor) : '';
    if (PRIVATE_FIELD.test(source) || ((isBare || isTagged) && BUILT_IN.test(source))) return false;
    if (!isClass && Object.hasOwn(at, Symbol.toStringTag)) return false;
    for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
      const isMethod = typeof member.value === 'function' && name !== 'constructor';
      if (isBare && isMethod && OUTSIDE_STATE.test(String(member.value))) return false;
      if (Object.hasOwn(value, name) || typeof member.value === 'function') continue;
      if ('value' in member ? !isClass : !yields(copy, name) && yields(value, name)) return false;
    }
  }
  return true;
}

/** Returns whether a tagged object has properties that are not enumerable, or code for other state. */
function hasFurtherState(value: object): boolean {
  const own = Reflect.ownKeys(value).filter((key) => key !== Symbol.toStringTag);
  if (own.length > Object.keys(value).length) return true;
  for (let at = value; !isPlainObject(at);) {
    at = Object.getPrototypeOf(at) as object;
    for (const key of Reflect.ownKeys(at)) {
      const parts: unknown[] = Object.values(Object.getOwnPropertyDescriptor(at, key)!);
      if (parts.some((one) => typeof one === 'function' && FURTHER_STATE.test(String(one))))
        return true;
    }
  }
  return false;
}

/** Returns whether a getter has a value for this object. */
function yields(object: object, name: string): boolean {
  try {
    return Reflect.get(object, name) !== undefined;
  } catch {
    return false;
  }
}

/** Returns the JSON of a value, in which `toJSON` chooses a form and an undefined member is omitted. */
export function encodeJson(whole: unknown): Uint8Array {
  let hasNegativeZero = false;
  // The replacer sees a value after its toJSON.
  function check(this: Members, key: string, given: unknown): unknown {
    const value = unbox(given);
    const number = value === null && types.isDate(this[key]) ? this[key].getTime() : value;
    if (typeof number === 'number') {
      hasNegativeZero ||= Object.is(number, -0);
      return Number.isFinite(number)
        ? value
        : refuse('json', String(this[key]), key, 'use msgpack');
    }
    if (value === null || typeof value === 'string' || typeof value === 'boolean') return value;
    if (value === undefined || (isObject(value) && isData(value))) return value;
    if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) {
      refuse('json', 'binary data', key, 'use bytes or msgpack');
    }
    return refuse('json', describe(value), key);
  }
  return encoding('json', () => {
    const text = JSON.stringify(whole, check) ?? refuse('json', 'undefined', '', 'use null');
    return Buffer.from(hasNegativeZero ? withNegativeZeros(whole, text) : text);
  });
}

/** Returns the primitive of a box that holds nothing else, and any other value as it is. */
function unbox(value: unknown): unknown {
  if (!isObject(value) || isPlainObject(value) || !types.isBoxedPrimitive(value)) return value;
  const primitive = value.valueOf();
  return Object.keys(value).length === Object.keys(primitive).length ? primitive : value;
}

/** JSON has -0 and `JSON.parse` reads it, but `JSON.stringify` has written 0 into `text`. */
function withNegativeZeros(whole: unknown, text: string): string {
  let mark = '-0';
  while (text.includes(mark)) mark += mark;
  const marked = JSON.stringify(whole, (_, value: unknown) =>
    Object.is(unbox(value), -0) ? mark : value,
  );
  return marked.replaceAll(`"${mark}"`, '-0');
}

/** Returns the MessagePack of a value, after it has read it back and compared the two. */
export function encodeMsgpack(whole: unknown): Uint8Array {
  return encoding('msgpack', () => {
    const encoder = (msgpack as unknown as { Encoder(): Encoder }).Encoder();
    const { codec } = encoder;
    // The library would write -0 as the integer 0.
    const encode = (_: Encoder, value: unknown): void =>
      Object.is(value, -0)
        ? encoder.send(Buffer.from(NEGATIVE_ZERO))
        : codec.encode(encoder, value);
    encoder.codec = Object.assign(Object.create(codec) as object, { encode });
    encode(encoder, whole);
    const bytes = encoder.read();
    checkReturned(whole, decodeMsgpack(bytes), '');
    return bytes;
  });
}

/** The members of the library's encoder that its declarations lack. */
interface Encoder {
  codec: { encode(encoder: Encoder, value: unknown): void };
  send(bytes: Buffer): void;
  read(): Buffer;
}

function checkReturned(given: unknown, back: unknown, key: string): void {
  if (Object.is(given ?? null, back)) return;
  if (!isObject(given) || !isObject(back) || !hasSameState(given, back)) {
    refuse('msgpack', describe(given), key);
  }
  if (ArrayBuffer.isView(given)) return;
  for (const name of Object.keys(given)) {
    if (!Object.hasOwn(back, name)) refuse('msgpack', `a member named ${name} here`, key);
    checkReturned(given[name], back[name], name);
  }
}

/** Compares what two objects hold beside their enumerable properties. They may be of two realms. */
function hasSameState(given: object, back: object): boolean {
  if (tagOf(back) === 'Object') return isData(given);
  if (tagOf(given) !== tagOf(back)) return false;
  if (ArrayBuffer.isView(given) || types.isArrayBuffer(given)) {
    return bytesOf(given).equals(bytesOf(back as ArrayBuffer));
  }
  if (types.isNativeError(given))
    return given.cause === undefined && given.message === (back as Error).message;
  if (types.isRegExp(given)) return String(given) === (back as RegExp).toString();
  const isWrapper = types.isDate(given) || types.isBoxedPrimitive(given);
  return isWrapper ? Object.is(given.valueOf(), back.valueOf()) : isData(given);
}

const bytesOf = (data: ArrayBufferView | ArrayBuffer): Buffer =>
  ArrayBuffer.isView(data)
    ? Buffer.from(data.buffer, data.byteOffset, data.byteLength)
    : Buffer.from(data);

/** Throws RangeError if more follows the value: `msgpack.decode` would read 'hello' as 104. */
export function decodeMsgpack(bytes: Buffer): unknown {
  const decoder = msgpack.Decoder();
  decoder.write(bytes);
  const value: unknown = decoder.fetch();
  if (decoder.offset === bytes.length) return value;
  throw new RangeError('the value is not one MessagePack value');
}
