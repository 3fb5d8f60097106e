/** Writes the lines of a load over HTTP, in the long form of server/http/api/load_lines.ts. */
import { TYPE_DELETE, TYPE_DELETE_COLUMN, TYPE_DELETE_FAMILY } from '../../base/cell/index.ts';
import { addLoadCells } from '../../base/calls/index.ts';
import { splitColumn, toValueBytes } from '../../base/model/index.ts';
import type { Column, LoadOperation, Value } from '../../base/model/index.ts';
import type { CellSink } from '../../base/mutation/index.ts';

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
  const { cells, ts } = sink;
  if ('put' in operation) return JSON.stringify({ row, table, put: cells.map(encodeCell) });
  const markers = cells.length === 0 ? true : cells.map(encodeMarker);
  return JSON.stringify({ row, table, delete: markers, ts });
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

function encodeMarker({ family, qualifier, type }: LineCell): object {
  if (type === TYPE_DELETE_FAMILY) return { family };
  if (type === TYPE_DELETE_COLUMN) return { family, qualifier: base64(qualifier) };
  if (type === TYPE_DELETE) return { family, qualifier: base64(qualifier), version: true };
  return { family, version: true };
}

const base64 = ({ buffer, byteOffset, length }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, length).toString('base64');
