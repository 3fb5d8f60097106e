/**
 * The routes that change one row. Each request is one commit and returns its TSO. A write that
 * would break a typed table's record is refused.
 *
 *     POST /api/tables/NAME/put       {"row":"r","cells":{"f:q":"v"},"ts":…}
 *     POST /api/tables/NAME/delete    {"row":"r","columns":["f","g:q"],"ts":…}
 */
import { RecordCheck, encodeText, openToolTable } from '../../../records/index.ts';
import { RecordNotFoundException, columnName, readSavedTypes } from '../../../base/model/index.ts';
import type {
  CellInput,
  DeleteSpec,
  HiddenPut,
  SavedTypes,
  Table,
} from '../../../base/model/index.ts';
import { byteTextOf, rowOf, selectionOf } from './byte_text.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, bigintOf, flagOf, parseParameter, tableNameOf } from './request.ts';
import type { Parameters } from './request.ts';
import type { Router } from '../router.ts';

export function addRowWriteRoutes(router: Router, { connection }: ApiDependencies): void {
  const open = async (name: string, isEdit = false): Promise<[Table, RecordCheck, SavedTypes]> => {
    // The write reports a table that does not exist.
    const described = await connection.admin.describeTable(name).catch(() => null);
    const table = await openToolTable(connection, name, described, isEdit ? 'edits' : 'cells');
    const saved = readSavedTypes(described);
    return [table as Table, new RecordCheck(saved), saved];
  };
  router.addJson('POST /api/tables/:table/put', async (body, request) => {
    const hidden: string[] = [];
    const onHidden = ({ family, qualifier }: HiddenPut): void => {
      hidden.push(`${family}:${byteTextOf(body).write(qualifier)}`);
    };
    const [name, options, isEdit] = [tableNameOf(request), timestampOf(body), flagOf(body, 'edit')];
    const [table, check, saved] = await open(name, isEdit);
    const [row, cells] = [rowOf(body, saved.key), cellsOf(body, saved)];
    check.checkValues(row, cells);
    check.checkTimes(connection.table(name), cells, options);
    // An edit creates no row, and may add the fields that one lacks one by one.
    if (!isEdit) await check.checkRequired(table, row, cells);
    const tso = await table.put(row, cells, { ...options, onHidden });
    if (tso === null)
      throw new RecordNotFoundException('Cannot edit the record: it has expired, or was deleted');
    return { tso: String(tso), hidden };
  });
  router.addJson('POST /api/tables/:table/delete', async (body, request) => {
    const [name, spec] = [tableNameOf(request), deleteOf(body)];
    const [table, check, saved] = await open(name);
    const row = rowOf(body, saved.key);
    await check.checkDelete(connection.table(name), row, spec);
    const tso = await table.delete(row, spec);
    return { tso: String(tso) };
  });
}

function timestampOf(body: Parameters): { ts?: bigint } {
  const ts = bigintOf(body, 'ts');
  return ts === undefined ? {} : { ts };
}

function cellsOf(body: Parameters, saved: SavedTypes): CellInput[] {
  const { cells } = body;
  const text = byteTextOf(body);
  if (typeof cells !== 'object' || cells === null || Array.isArray(cells)) {
    throw badRequest('cells is an object such as {"f:q":"value"}');
  }
  return Object.entries(cells).map(([name, value]: [string, unknown]) => {
    const [column] = selectionOf([name], text).columns;
    if (column === undefined) throw badRequest(`'${name.slice(0, 60)}' is not family:qualifier`);
    if (typeof value !== 'string') throw badRequest(`the value of ${name} must be a string`);
    const encode = (): Uint8Array => encodeText(saved, columnName(...column), value, true);
    const plain = text.read(value, name);
    const bytes = flagOf(body, 'typed') ? parseParameter(encode, `column ${name}: `) : plain;
    return { family: column[0], qualifier: column[1], value: bytes };
  });
}

function deleteOf(body: Parameters): DeleteSpec {
  const { columns } = body;
  if (columns === undefined) return timestampOf(body);
  if (!Array.isArray(columns) || columns.length === 0) {
    throw badRequest('columns is a list that is not empty; leave it out to delete the whole row');
  }
  return { ...selectionOf(columns, byteTextOf(body)), ...timestampOf(body) };
}
