/**
 * Formats the change feed as lines of JSON. Bytes are base64, or text on request. 64-bit numbers
 * are decimal strings, except `ts` and `ts_ms`, which are milliseconds as JSON integers.
 *
 *     cell         one cell a line: tso, seq, table, row, family, qualifier, type, ts, value,
 *                  label, ttl; old cells are marked `before`
 *     debezium     one row a line: op c, u (always with before) or d; before, after, source,
 *                  transaction, ts_ms
 *     doris        the row's columns and __DORIS_BINLOG_OP__ (0 insert, 1 delete, 2 before an
 *                  update, 3 after it), __DORIS_BINLOG_TSO__, __DORIS_BINLOG_LSN__; also _TSO__
 *                  and _LSN__ (`tso-seq`), which existing consumers read
 *     cloudevents  any of them as `data` of a CloudEvent; its id is `tso-seq`, or
 *                  `tso-seq-before-n` for old values
 */
import { isUtf8 } from 'node:buffer';
import { IllegalArgumentException } from '../../base/model/index.ts';
import { physicalMsOf } from '../../storage/tso/index.ts';
import type { Change, ChangeCell, CommitChange, GapChange } from '../../base/model/change.ts';
import { EventOrder } from './event_order.ts';
import type { OrderedEvent } from './event_order.ts';
import { MinDelta } from './min_delta.ts';
import { rowEventsOf } from './row_events.ts';
import type { ColumnName, Columns, RowEvent } from './row_events.ts';

export const FEED_FORMATS = ['cell', 'debezium', 'doris', 'cloudevents'] as const;
export type FeedFormat = (typeof FEED_FORMATS)[number];
/** DETAIL: everything. MIN_DELTA: of a row what remains of a window. APPEND_ONLY: puts and created rows alone. */
export const FEED_MODES = ['DETAIL', 'MIN_DELTA', 'APPEND_ONLY'] as const;
export type FeedMode = (typeof FEED_MODES)[number];
export type FeedEncoding = 'base64' | 'utf8';

export interface FormatOptions {
  readonly format: FeedFormat;
  readonly encoding: FeedEncoding;
  readonly mode: FeedMode;
  /** What a cloud event carries. Default `cell`, with MIN_DELTA `debezium`. */
  readonly wrapped?: Exclude<FeedFormat, 'cloudevents'>;
  /** Watermarks in formats other than `cell`, and gaps in `debezium`. */
  readonly heartbeats: boolean;
  readonly serverId: string;
}

const NAME = 'cellar';

/** The lines of one change, without line feeds. */
export class FeedFormatter {
  readonly #options: FormatOptions;
  readonly #delta: MinDelta = new MinDelta();
  readonly #order: EventOrder = new EventOrder();

  /** Throws IllegalArgumentException. */
  constructor(options: FormatOptions) {
    const { format, wrapped, mode } = options;
    if (mode === 'MIN_DELTA' && (format === 'cloudevents' ? wrapped : format) === 'cell') {
      throw new IllegalArgumentException('MIN_DELTA needs a row format: use debezium or doris');
    }
    this.#options = options;
  }

  /** Lines that are no changes, such as watermarks, may stand among them. */
  get tellsProgress(): boolean {
    return this.#options.format === 'cell' || this.#options.heartbeats;
  }

  lines(change: Change): string[] {
    const { format, heartbeats, mode } = this.#options;
    switch (change.kind) {
      case 'gap':
        // Readers of Debezium's format fail on any other line.
        if (format === 'debezium' && !heartbeats) return [];
        return [...this.#flush(), gapLine(change)];
      case 'watermark': {
        const rest = mode === 'MIN_DELTA' ? this.#flush() : [];
        const isTold = format === 'cell' || heartbeats;
        return isTold ? [...rest, `{"watermark":"${change.tso}"}`] : rest;
      }
      case 'commit':
        if (mode !== 'MIN_DELTA') return this.#commitLines(change);
        for (const event of rowEventsOf(change)) this.#delta.add(event);
        return this.#delta.isFull ? this.#flush(unfinishedTsoOf(change)) : [];
    }
  }

  #commitLines(commit: CommitChange): string[] {
    const { format, wrapped = 'cell' } = this.#options;
    if (format !== 'cloudevents') return this.#plainLines(commit, format).map(({ text }) => text);
    return this.#plainLines(commit, wrapped).map((line) => this.#cloudEvent(line, wrapped));
  }

  #plainLines(commit: CommitChange, format: Exclude<FeedFormat, 'cloudevents'>): Line[] {
    const isAppendOnly = this.#options.mode === 'APPEND_ONLY';
    if (format === 'cell') {
      const lines = commit.cells.flatMap((cell, i) =>
        isAppendOnly && cell.type !== 'Put' ? [] : [this.#cellLine(commit, cell, commit.seq + i)],
      );
      if (commit.before === null || isAppendOnly) return lines;
      return [...commit.before.map((cell, i) => this.#beforeLine(commit, cell, i)), ...lines];
    }
    const events = rowEventsOf(commit).filter((event) => !isAppendOnly || isAppended(event));
    return this.#order
      .number(events, unfinishedTsoOf(commit))
      .flatMap((event) => this.#eventLines(event, format));
  }

  #eventLines(ordered: OrderedEvent, format: Exclude<FeedFormat, 'cloudevents' | 'cell'>): Line[] {
    const { event } = ordered;
    const { tso, seq, table } = event;
    const texts = format === 'debezium' ? [this.#debezium(ordered)] : this.#doris(event);
    return texts.map((text, i) => ({
      tso,
      seq,
      table,
      text,
      ...(i < texts.length - 1 ? { beforeIndex: i } : {}),
    }));
  }

  #cellLine(commit: CommitChange, cell: ChangeCell, seq: number): Line {
    const { tso } = commit;
    const { table } = cell;
    return { tso, seq, table, text: this.#cellText(commit, cell, seq, false) };
  }

  #beforeLine(commit: CommitChange, cell: ChangeCell, beforeIndex: number): Line {
    const { tso, seq } = commit;
    return {
      tso,
      seq,
      beforeIndex,
      table: cell.table,
      text: this.#cellText(commit, cell, seq, true),
    };
  }

  #cellText(commit: CommitChange, cell: ChangeCell, seq: number, isBefore: boolean): string {
    const { table, row, family, qualifier, type, ts, value, ttl } = cell;
    const members = [
      `"tso":"${commit.tso}"`,
      `"seq":${seq}`,
      `"table":${JSON.stringify(table)}`,
      `"row":${this.#bytes(row)}`,
      `"family":${JSON.stringify(family)}`,
      `"qualifier":${this.#bytes(qualifier)}`,
      `"type":"${type}"`,
      `"ts":${ts}`,
      `"value":${this.#bytes(value)}`,
      ...(ttl === null ? [] : [`"ttl":${ttl}`]),
      `"label":${JSON.stringify(commit.label)}`,
      ...(isBefore ? ['"before":true'] : []),
    ];
    return `{${members.join(',')}}`;
  }

  /** Base64, or text; bytes that are no UTF-8 stay base64 behind a mark. */
  #bytes(bytes: Uint8Array): string {
    const buf = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    if (this.#options.encoding === 'base64') return `"${buf.toString('base64')}"`;
    return JSON.stringify(isUtf8(buf) ? buf.toString('utf8') : `base64:${buf.toString('base64')}`);
  }

  #columns(row: Uint8Array, columns: Columns | null): string {
    const members = [`"row":${this.#bytes(row)}`];
    for (const [column, value] of columns ?? []) {
      members.push(
        `${JSON.stringify(this.#columnText(column))}:${value === null ? 'null' : this.#bytes(value)}`,
      );
    }
    return `{${members.join(',')}}`;
  }

  /** Qualifiers that are UTF-8 are text in every encoding. */
  #columnText(column: ColumnName): string {
    const bytes = Buffer.from(column, 'latin1');
    return isUtf8(bytes) ? bytes.toString('utf8') : column;
  }

  #debezium({ event, totalOrder, tableOrder, eventCount }: OrderedEvent): string {
    const { tso, seq, label, table, row, op, before, after } = event;
    const ms = tso >> 18n;
    const [namespace, name] = table.includes(':') ? table.split(':') : ['default', table];
    // A deletion always names its row, as readers of the format ask for.
    const old = before !== null || op === 'd' ? this.#columns(row, before) : 'null';
    const source = [
      `"connector":"${NAME}"`,
      `"name":"${NAME}"`,
      `"version":"1"`,
      `"db":${JSON.stringify(namespace)}`,
      `"namespace":${JSON.stringify(namespace)}`,
      `"table":${JSON.stringify(name)}`,
      `"tso":"${tso}"`,
      `"seq":${seq}`,
      `"label":${JSON.stringify(label)}`,
      `"ts_ms":${ms}`,
    ].join(',');
    const order = `"id":"${tso}","total_order":${totalOrder},"data_collection_order":${tableOrder},"event_count":${eventCount}`;
    return (
      `{"before":${old},"after":${after === null ? 'null' : this.#columns(row, after)},` +
      `"source":{${source}},"op":"${op}","ts_ms":${ms},"transaction":{${order}}}`
    );
  }

  #doris({ tso, seq, row, op, before, after }: RowEvent): string[] {
    const position = `"__DORIS_BINLOG_TSO__":"${tso}","__DORIS_BINLOG_LSN__":${seq},"_TSO__":"${tso}","_LSN__":"${tso}-${seq}"`;
    const line = (columns: Columns | null, code: number): string =>
      `${this.#columns(row, columns).slice(0, -1)},"__DORIS_BINLOG_OP__":${code},${position}}`;
    switch (op) {
      case 'c':
        return [line(after, 0)];
      case 'd':
        return [line(before, 1)];
      case 'u':
        return [line(before, 2), line(after, 3)];
    }
  }

  #cloudEvent({ tso, seq, beforeIndex, table, text }: Line, format: string): string {
    // Readers drop an event whose id they have seen.
    const id = `${tso}-${seq}${beforeIndex === undefined ? '' : `-before-${beforeIndex}`}`;
    const time = new Date(physicalMsOf(tso)).toISOString();
    return (
      `{"specversion":"1.0","id":"${id}","source":${JSON.stringify(`/cellar/${this.#options.serverId}/${table}`)},` +
      `"type":"cellar.change.${format}","time":"${time}","datacontenttype":"application/json","data":${text}}`
    );
  }

  #flush(unfinishedTso: bigint | null = null): string[] {
    const events = this.#order.number(this.#delta.take(), unfinishedTso);
    const { format, wrapped = 'debezium' } = this.#options;
    const plain = format === 'cloudevents' ? wrapped : format;
    const lines = events.flatMap((event) =>
      this.#eventLines(event, plain === 'doris' ? 'doris' : 'debezium'),
    );
    return format === 'cloudevents'
      ? lines.map((line) => this.#cloudEvent(line, plain))
      : lines.map(({ text }) => text);
  }
}

interface Line {
  readonly tso: bigint;
  readonly seq: number;
  /** Of old values, which share their `seq` with the change. */
  readonly beforeIndex?: number;
  readonly table: string;
  readonly text: string;
}

const gapLine = ({ first, last, tables }: GapChange): string =>
  JSON.stringify({ gap: [`${first}`, `${last}`], tables });

const unfinishedTsoOf = ({ tso, isLast }: CommitChange): bigint | null => (isLast ? null : tso);

const isAppended = ({ op, after }: RowEvent): boolean =>
  op === 'c' && [...(after?.values() ?? [])].some((value) => value !== null);
