/**
 * Parses a composite key of a typed table, which the shell takes in brackets. Any other row key
 * stays bytes, as in HBase's shell.
 */
import { asText } from '../../base/cell/index.ts';
import type { ScanOptions } from '../../base/model/index.ts';
import { CliContext, UsageError } from '../runtime/context.ts';
import { TableTypes } from '../targets/table_types.ts';
import { bytesArgument, textArgument, type ShellArguments, type ShellSession } from './session.ts';

type Row = Uint8Array | string;

/** Returns the key that `read` finds in a row's text, or else the row. Warns of a wrong part. */
export async function keyOrBytes(
  { io }: ShellSession,
  row: Row,
  read: (context: CliContext, text: string) => Promise<Uint8Array | null>,
): Promise<Row> {
  const text = typeof row === 'string' ? row : asText(row);
  if (text?.startsWith('[') !== true) return row;
  const context = new CliContext(io);
  try {
    return (await read(context, text)) ?? row;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    context.warn(`${error.message}; it is read as bytes`);
    return row;
  }
}

/** Returns the row of a command that begins with a table and a row. Throws as `bytesArgument`. */
export function rowArgument(session: ShellSession, args: ShellArguments): Promise<Row> {
  const table = textArgument(args, 0, 'table');
  return keyOrBytes(session, bytesArgument(args, 1, 'row'), (context, text) =>
    TableTypes.readParts(context, session.store, table, text, 'row'),
  );
}

/** Returns the scan with the keys that its prefix and its bounds name. */
export async function typedRange(
  session: ShellSession,
  table: string,
  scan: ScanOptions,
): Promise<ScanOptions> {
  const typed = { ...scan };
  for (const role of ['prefix', 'start', 'stop'] as const) {
    const bound = scan[role];
    if (!(bound instanceof Uint8Array)) continue;
    typed[role] = await keyOrBytes(session, bound, (context, text) =>
      TableTypes.readParts(context, session.store, table, text, role, scan),
    );
  }
  return typed;
}
