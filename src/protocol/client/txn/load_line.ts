/**
 * Writes the lines of a load over HTTP (server/http/api/load_lines.ts). A line has the short form
 * wherever that says exactly what the operation does.
 */
import { isUtf8 } from 'node:buffer';
import { TYPE_DELETE, TYPE_DELETE_COLUMN, TYPE_DELETE_FAMILY } from '../../../base/cell/index.ts';
import { addLoadCells } from '../../../base/front/index.ts';
import { splitColumn, toValueBytes } from '../../../base/model/index.ts';
import type { Column, LoadOperation, Value } from '../../../base/model/index.ts';
import type { CellSink } from '../../../base/mutation/index.ts';

interface LineCell {
  readonly family: string;
  readonly qualifier: Uint8Array;
  readonly type: number;
  readonly value: string;
  readonly ts: string | undefined;
  readonly ttl: number | undefined;
}

/** Returns the line of an operation. Throws as `addLoadCells` does. */
export function encodeLine(operation: LoadOperation): string {
  const sink = new LineCells();
  const row = base64(addLoadCells(sink, operation));
  const table = operation.table ?? undefined;
  const { cells, ts, ttl } = sink;
  if (!('put' in operation)) {
    const markers = cells.length === 0 ? true : cells.map(encodeMarker);
    return JSON.stringify({ row, table, delete: markers, ts });
  }
  const put: Record<string, string> = {};
  for (const cell of cells) {
    const name = shortName(cell);
    if (name === null || cell.ts !== ts || cell.ttl !== ttl) {
      return JSON.stringify({ row, table, put: cells.map(encodeCell) });
    }
    put[name] = cell.value;
  }
  return JSON.stringify({ row, table, put, ts, ttl });
}

class LineCells implements CellSink {
  readonly cells: LineCell[] = [];
  ts: string | undefined;
  ttl: number | undefined;

  stamp(ts: bigint | null, ttlMs: number): void {
    this.ts = ts?.toString();
    this.ttl = ttlMs === 0 ? undefined : ttlMs;
  }

  add(column: Column, type: number, value: Value): void {
    const { family, qualifier } = splitColumn(column);
    const { ts, ttl } = this;
    this.cells.push({ family, qualifier, type, value: base64(toValueBytes(value)), ts, ttl });
  }
}

function encodeCell({ family, qualifier, value, ts, ttl }: LineCell): object {
  return { family, qualifier: base64(qualifier), value, ts, ttl };
}

function encodeMarker(cell: LineCell): string | object {
  const { family, qualifier, type } = cell;
  if (type === TYPE_DELETE_FAMILY) return shortName(cell) ?? { family };
  if (type === TYPE_DELETE) return { family, qualifier: base64(qualifier), version: true };
  if (type !== TYPE_DELETE_COLUMN) return { family, version: true };
  // In a delete, the short name of the empty qualifier stands for the whole family.
  const name = qualifier.length === 0 ? null : shortName(cell);
  return name ?? { family, qualifier: base64(qualifier) };
}

/** Returns `family:qualifier`, or null if the server would read another column from that. */
function shortName({ family, qualifier }: LineCell): string | null {
  if (family.includes(':') || !isUtf8(qualifier)) return null;
  return `${family}:${asBuffer(qualifier).toString()}`;
}

const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

const base64 = (bytes: Uint8Array): string => asBuffer(bytes).toString('base64');
