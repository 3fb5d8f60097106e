/**
 * Apache HBase sends no TTL of a cell, so a copy of records with `expiry: 'record'` would never
 * expire. Their deadlines are in cells of their own, from which a copy gets the TTLs again.
 */
import { equalBytes, toUtf8 } from '../../base/cell/index.ts';
import { PagedScanner } from '../../base/calls/index.ts';
import {
  EXPIRY_QUALIFIER,
  normalizeScan,
  parseDeadline,
  readSavedTypes,
} from '../../base/model/index.ts';
import type {
  Cell,
  PortableTable,
  Result,
  ScanOptions,
  Scanner,
  TypesHolder,
} from '../../base/model/index.ts';
import { ttlTags } from '../../base/mutation/index.ts';
import { joinResults, resultOfCell } from '../../protocol/hbase/client/index.ts';
import { keyValueOf } from './cells.ts';

const QUALIFIER = toUtf8(EXPIRY_QUALIFIER);

/** Returns a scan of a cluster's table in which the cells of such records have their TTLs. */
export function scanWithRecordTtls(
  table: PortableTable,
  schema: TypesHolder,
  options: ScanOptions,
): Scanner {
  const scanner = table.scan(options);
  const family = readSavedTypes(schema).expiry?.family;
  if (family === undefined) return scanner;
  const deadlinesIn = (result: Result | null): Cell[] =>
    (result?.cells ?? []).filter(
      (cell) =>
        cell.type === 'Put' && cell.family === family && equalBytes(cell.qualifier, QUALIFIER),
    );
  const fetch = async (count: number): Promise<Result[] | null> => {
    const results = await scanner.nextBatch(count);
    if (results.length === 0) return null;
    const deadlines = results.map(deadlinesIn);
    // A part of a wide row, or a scan of some columns, may lack the deadline.
    const lacking = [...deadlines.keys()].filter((at) => deadlines[at]!.length === 0);
    const found = await table.getMany(
      lacking.map((at) => results[at]!.row),
      { columns: [[family, QUALIFIER]] },
    );
    for (const [i, at] of lacking.entries()) deadlines[at] = deadlinesIn(found[i]!);
    return results.map((result, at) => {
      const cells = result.cells.map((cell) => withTtl(cell, deadlines[at]!));
      return joinResults(
        cells.map((cell) => resultOfCell(keyValueOf(cell))),
        result.partial,
      );
    });
  };
  return new PagedScanner({ fetch, close: () => void scanner.close() }, normalizeScan(options));
}

/** `deadlines` are the versions of the row's deadline, newest first. */
function withTtl(cell: Cell, deadlines: readonly Cell[]): Cell {
  const own = deadlines.findLast(({ ts }) => ts >= cell.ts);
  if (own === undefined || cell.type !== 'Put' || cell.tags.length > 0) return cell;
  const { deadlineMs, maps } = parseDeadline(Buffer.from(own.value).toString());
  const expires = Number.isFinite(deadlineMs) && [own.family, ...maps].includes(cell.family);
  return expires ? { ...cell, tags: ttlTags(Math.max(1, deadlineMs! - Number(cell.ts))) } : cell;
}
