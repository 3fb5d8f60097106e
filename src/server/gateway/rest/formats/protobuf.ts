/** REST messages as protobuf. A map is a list of pairs: 1 name, 2 value. */
import { Fields, MessageWriter } from '../../../../protocol/hbase/index.ts';
import { mapAtOnce } from './messages.ts';
import type { Field, ListMapper, Members, Message, Texts } from './messages.ts';
import { checkValueCount } from './scalars.ts';

/** Throws DoNotRetryIOException for malformed bytes, IllegalArgumentException for too many values. */
export function readProtobuf(
  message: Message,
  bytes: Uint8Array,
  mapList: ListMapper = mapAtOnce,
  seen = { count: 0 },
): Members {
  const given = new Fields(bytes);
  const members: Record<string, unknown> = {};
  for (const [key, { number, kind, isList }] of message.fields) {
    if (isList || kind === 'attributes' || kind === 'properties') {
      const items = given.allBytes(number);
      checkValueCount((seen.count += items.length));
      if (typeof kind === 'object')
        members[key] = mapList(items, (item) => readProtobuf(kind, item, mapAtOnce, seen));
      else if (kind === 'bytes') members[key] = items;
      else if (kind === 'text') members[key] = items.map((item) => Buffer.from(item).toString());
      else members[key] = Object.fromEntries(items.map(readPair));
    } else if (given.has(number)) {
      seen.count++;
      if (kind === 'bytes') members[key] = given.bytes(number);
      else if (kind === 'text') members[key] = given.text(number);
      else if (kind === 'bool') members[key] = given.bool(number, false);
      else if (kind === 'long') members[key] = BigInt.asIntN(64, given.big(number)!);
      else members[key] = Number(BigInt.asIntN(32, given.big(number)!));
    }
  }
  return members;
}

function readPair(bytes: Uint8Array): [string, string] {
  const pair = new Fields(bytes);
  return [pair.text(1) ?? '', pair.text(2) ?? ''];
}

/** Returns the message with its fields in the order of their numbers. */
export function writeProtobuf(message: Message, members: Members): Uint8Array {
  const writer = new MessageWriter();
  for (const [key, field] of [...message.fields].sort(([, a], [, b]) => a.number - b.number)) {
    const value = members[key];
    if (value === undefined) continue;
    for (const one of field.isList ? (value as unknown[]) : [value]) writeField(writer, field, one);
  }
  return writer.finish();
}

function writeField(writer: MessageWriter, field: Field, value: unknown): void {
  const { number, kind } = field;
  if (field.protobuf === 'name') writer.text(number, (value as { name: string }).name);
  else if (typeof kind === 'object') writer.bytes(number, writeProtobuf(kind, value as Members));
  else if (kind === 'bytes') writer.bytes(number, value as Uint8Array);
  else if (kind === 'text') writer.text(number, value as string);
  else if (kind === 'bool') writer.bool(number, value as boolean);
  else if (kind === 'double') writer.double(number, value as number);
  else if (kind === 'int' || kind === 'long') writer.int(number, value as number | bigint);
  else {
    for (const [name, text] of Object.entries(value as Texts)) {
      writer.bytes(number, new MessageWriter().text(1, name).text(2, text).finish());
    }
  }
}
