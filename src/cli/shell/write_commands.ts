/** The shell's commands that write data: put, delete, deleteall, incr and append. */
import { isUtf8 } from 'node:buffer';
import { InterruptedIOException } from '../../tools/common/index.ts';
import { deleteScanned } from '../../base/calls/index.ts';
import { maintaining } from '../../records/index.ts';
import { IllegalArgumentException, isOnHBase } from '../../base/model/index.ts';
import { describe } from '../targets/table_types.ts';
import type { Column, DeleteSpec, PortableTable, MutationOptions } from '../../base/model/index.ts';
import { parseScan, parseShellColumn, parseShellColumns } from './read_arguments.ts';
import { isHash, rubyString, type ShellHash } from './ruby/index.ts';
import {
  bytesArgument,
  hashArgument,
  integerArgument,
  requireArgumentCount,
  requireOptionNames,
  textArgument,
  type ShellArguments,
  type ShellCommand,
  type ShellSession,
} from './session.ts';
import { rowArgument, typedRange } from './typed_rows.ts';

const DATA = 'data';

/** Splits the arguments from `index` on into an optional number and an optional hash after it. */
function trailingArguments(
  args: ShellArguments,
  index: number,
  what: string,
): { number: bigint | undefined; hash: ShellHash } {
  const hasNumber = !isHash(args[index]);
  if (!hasNumber) requireArgumentCount(args, index + 1, index + 1);
  return {
    number: hasNumber ? integerArgument(args[index], what) : undefined,
    hash: hashArgument(args, hasNumber ? index + 1 : index),
  };
}

/** ATTRIBUTES are for coprocessors. Without one, HBase ignores them too. */
function mutationOptions(hash: ShellHash, command: string): MutationOptions {
  requireOptionNames(hash, ['TTL', 'ATTRIBUTES'], command);
  const ttl = integerArgument(hash.get('TTL'), 'TTL');
  return ttl === undefined ? {} : { ttl: Number(ttl) };
}

const put: ShellCommand = {
  name: 'put',
  group: DATA,
  usage:
    "put 't', 'r', 'f:q', 'value'\nput 't', 'r', 'f:q', 'value', 1700000000000\nput 't', 'r', 'f:q', 'value', {TTL => 60000}\nput 't', 'r', 'f:n', Bytes.toBytes(7)",
  async run(session, args) {
    const { store, printer } = session;
    requireArgumentCount(args, 4, 6);
    if (isHash(args[3])) throw new IllegalArgumentException('argument 4 must be the value');
    const { family, qualifier } = parseShellColumn(bytesArgument(args, 2, 'column'));
    const cell = { family, qualifier: qualifier ?? '', value: rubyString(args[3] ?? null) };
    const { number: ts, hash } = trailingArguments(args, 4, 'timestamp');
    const options = { ...mutationOptions(hash, 'put'), ...(ts === undefined ? {} : { ts }) };
    const table = await writable(store, textArgument(args, 0, 'table'));
    const tso = await table.put(await rowArgument(session, args), [cell], options);
    if (printer.json) printer.either({ tso }, '');
  },
};

/** Returns a table for writes. On Apache HBase, they must maintain its indexes themselves. */
async function writable(store: ShellSession['store'], name: string): Promise<PortableTable> {
  // The write reports a missing table, and needs no master.
  const described = isOnHBase(store) ? await describe(store, name).catch(() => null) : null;
  return maintaining(store, name, described);
}

/** HBase: `delete` marks one version of a column or family, `deleteall` all up to a timestamp. */
function deletion(name: 'delete' | 'deleteall', usage: string): ShellCommand {
  return {
    name,
    group: DATA,
    usage,
    async run(session, args) {
      requireArgumentCount(args, name === 'deleteall' ? 2 : 3, 5);
      const table = textArgument(args, 0, 'table');
      const spec = deleteSpec(args, name);
      refuseEmptySelectors(args, name);
      if (isHash(args[1])) return deleteRows(session, table, args[1], spec);
      const target = await writable(session.store, table);
      const tso = await target.delete(await rowArgument(session, args), spec);
      if (session.printer.json) session.printer.either({ tso }, '');
    },
  };
}

/** Throws for an argument that is given, but empty or nil. HBase would delete without that limit. */
function refuseEmptySelectors(args: ShellArguments, command: string): void {
  const [, rows, columns, ts] = args;
  const prefix = isHash(rows) ? (rows.get('ROWPREFIXFILTER') ?? null) : null;
  // An empty column is how `deleteall` takes a timestamp for the whole row.
  const isPlaceholder = command === 'deleteall' && ts !== undefined && ts !== null;
  const isEmpty = columns === '' || parseShellColumns(columns).length === 0;
  const refuse = (text: string): never => {
    throw new IllegalArgumentException(`${command} deleted nothing: ${text}`);
  };
  if (prefix !== null && rubyString(prefix).length === 0)
    refuse('ROWPREFIXFILTER is empty. To delete every row, use truncate_preserve');
  if (columns !== undefined && isEmpty && !isPlaceholder)
    refuse('the column is empty. To delete the whole row, use deleteall without a column');
  if (ts === null) refuse('the timestamp is nil. Give it a value, or omit it');
}

function deleteSpec(args: ShellArguments, command: 'delete' | 'deleteall'): DeleteSpec {
  const { number: ts, hash } = trailingArguments(args, 3, 'timestamp');
  requireOptionNames(hash, [], command);
  const named = args[2] === '' ? [] : parseShellColumns(args[2]);
  const families = named.filter((one) => one.qualifier === null).map((one) => one.family);
  const columns = named.flatMap(({ family, qualifier }): Column[] =>
    qualifier === null ? [] : [[family, qualifier]],
  );
  const isOneVersion = command === 'delete';
  if (isOneVersion && families.length > 0 && ts === undefined) {
    // HBase marks the current millisecond, which deletes nothing.
    throw new IllegalArgumentException(
      'delete of a family needs the timestamp of a version; deleteall deletes all versions',
    );
  }
  return {
    ...(families.length === 0 ? {} : isOneVersion ? { familyVersions: families } : { families }),
    ...(columns.length === 0 ? {} : isOneVersion ? { versions: columns } : { columns }),
    ...(ts === undefined ? {} : { ts }),
  };
}

/** As in HBase, each row is a commit of its own. An error says how many rows were done before it. */
async function deleteRows(
  session: ShellSession,
  table: string,
  rows: ShellHash,
  spec: DeleteSpec,
): Promise<void> {
  requireOptionNames(rows, ['ROWPREFIXFILTER', 'CACHE'], 'deleteall');
  if ((rows.get('ROWPREFIXFILTER') ?? null) === null) {
    throw new IllegalArgumentException('a hash in place of the row needs ROWPREFIXFILTER');
  }
  const options = await typedRange(session, table, parseScan(rows, 'deleteall').options);
  const count = await deleteScanned(
    { table: await writable(session.store, table), regions: null },
    options,
    spec,
    'deleteall',
    () => {
      if (session.isStopped) throw new InterruptedIOException('deleteall was interrupted');
    },
  );
  if (session.printer.json) session.printer.either({ rows: count }, '');
}

/** Increments and appends take columns by name, so the qualifier must be text. */
function columnName(args: ShellArguments): string {
  const { family, qualifier } = parseShellColumn(bytesArgument(args, 2, 'column'));
  const bytes = Buffer.from(qualifier ?? []);
  if (isUtf8(bytes)) return `${family}:${bytes.toString()}`;
  throw new IllegalArgumentException('a qualifier that is not UTF-8 is not supported here');
}

const incr: ShellCommand = {
  name: 'incr',
  group: DATA,
  usage: "incr 't', 'r', 'f:q'\nincr 't', 'r', 'f:q', 10",
  async run(session, args) {
    const { store, printer } = session;
    requireArgumentCount(args, 3, 5);
    const column = columnName(args);
    const { number: amount = 1n, hash } = trailingArguments(args, 3, 'amount');
    const options = mutationOptions(hash, 'incr');
    const table = await writable(store, textArgument(args, 0, 'table'));
    const { result } = await table.increment(
      await rowArgument(session, args),
      { [column]: amount },
      options,
    );
    const value = result?.int64(column) ?? null;
    printer.either({ value }, `COUNTER VALUE = ${value}`);
  },
};

const append: ShellCommand = {
  name: 'append',
  group: DATA,
  usage: "append 't', 'r', 'f:q', 'more'",
  async run(session, args) {
    const { store, printer } = session;
    requireArgumentCount(args, 4, 5);
    const column = columnName(args);
    const values = { [column]: bytesArgument(args, 3, 'value') };
    const options = mutationOptions(hashArgument(args, 4), 'append');
    const table = await writable(store, textArgument(args, 0, 'table'));
    const { result } = await table.append(await rowArgument(session, args), values, options);
    const value = result?.value(column) ?? new Uint8Array(0);
    printer.either({ value }, `CURRENT VALUE = ${printer.bytes(value)}`);
  },
};

/** Every command, in the order of `help`. */
export const WRITE_COMMANDS: readonly ShellCommand[] = [
  put,
  deletion('delete', "delete 't', 'r', 'f:q'\ndelete 't', 'r', 'f:q', 1700000000000"),
  deletion(
    'deleteall',
    "deleteall 't', 'r'\ndeleteall 't', 'r', 'f:q'\ndeleteall 't', 'r', 'f:q', 5\ndeleteall 't', 'r', '', 5\ndeleteall 't', {ROWPREFIXFILTER => 'ab'}",
  ),
  incr,
  append,
];
