/** The feed's MIN_DELTA mode: merges the successive events of each row into their net change. */
import type { Columns, RowEvent } from './row_events.ts';

const HELD_BYTES_MAX: number = 32 * 1024 * 1024;
/** About what the objects of an event, and of a column, take beside their bytes. */
const EVENT_SIZE = 600;
const COLUMN_SIZE = 250;

/** With several calls of `take`, a row may come in each result. The final state is the same. */
export class MinDelta {
  /** One event a row; two where a deletion cannot be said within the next. */
  readonly #rows = new Map<string, readonly RowEvent[]>();
  #sizeBytes = 0;

  /** Whether the events have reached the memory limit, so that the caller must `take` them. */
  get isFull(): boolean {
    return this.#sizeBytes > HELD_BYTES_MAX;
  }

  add(event: RowEvent): void {
    const key = `${event.table}\0${Buffer.from(event.row).toString('latin1')}`;
    const held = this.#rows.get(key) ?? [];
    const now = folded(held, event);
    this.#rows.set(key, now);
    this.#sizeBytes += sizeOf(now) - sizeOf(held);
  }

  /** Returns the merged events in the order of the feed, and forgets them. */
  take(): RowEvent[] {
    const events = [...this.#rows.values()].flat();
    this.#rows.clear();
    this.#sizeBytes = 0;
    return events.sort((a, b) => Number(a.tso - b.tso) || a.seq - b.seq);
  }
}

function folded(held: readonly RowEvent[], event: RowEvent): RowEvent[] {
  const earlier = held.at(-1);
  if (earlier === undefined) return [event];
  const { before } = earlier;
  if (event.after === null) return [{ ...event, before }];
  // Without old values nothing else would tell that the row's other columns went.
  if (earlier.op === 'd' && before === null) return [earlier, event];
  const after = event.op === 'u' ? event.after : merged(earlier.after, event.after);
  return [...held.slice(0, -1), { ...event, op: before === null ? 'c' : 'u', before, after }];
}

/** Without old values a later event tells of its own columns only: the earlier ones stay, unless their family went. */
function merged(earlier: Columns | null, later: Columns): Columns {
  const left = [...(earlier ?? [])].filter(([column]) => !later.has(column.split(':', 1)[0]!));
  return new Map([...left, ...later]);
}

function sizeOf(events: readonly RowEvent[]): number {
  let size = 0;
  for (const { row, before, after } of events) {
    size += EVENT_SIZE + 2 * row.length;
    for (const [column, value] of [...(before ?? []), ...(after ?? [])]) {
      size += COLUMN_SIZE + column.length + (value?.length ?? 0);
    }
  }
  return size;
}
