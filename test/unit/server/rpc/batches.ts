/** Batches of one region: their requests, and what became of their actions. */
import { ProtoReader } from '../../../../src/protocol/hbase/index.ts';
import type { ProtoWriter } from '../../../../src/protocol/hbase/index.ts';
import { fieldsOf, message, nested, region } from './messages.ts';

/** A MultiRequest for the region of this name. */
export const batchOf = (name: Uint8Array, write: (actions: ProtoWriter) => void): Uint8Array =>
  message((w) =>
    nested(w, 1, (actions) => {
      region(actions, name);
      write(actions);
    }),
  );

/** How many actions of a batch's one region were answered, and how many refused with which exception. */
export function tally(answer: Uint8Array): Record<string, number> {
  const counts: Record<string, number> = {};
  const actions = new ProtoReader(fieldsOf(answer).get(1)![0] as Uint8Array);
  while (actions.next()) {
    const exception = fieldsOf(actions.bytes()).get(3)?.[0] as Uint8Array | undefined;
    const name = exception === undefined ? 'answered' : fieldsOf(exception).get(1)![0]!;
    const key = Buffer.from(name as Uint8Array | string)
      .toString()
      .replace(/.*\./, '');
    counts[key] = (counts[key] ?? 0) + 1;
  }
  return counts;
}
