/** The bounds of `cellar pull`, which are read in the types of the cluster's tables. */
import { isDeepStrictEqual } from 'node:util';
import { fromStringBinary } from '../../../base/cell/index.ts';
import type { KeyRole } from '../../../base/model/index.ts';
import { StoreException } from '../../../io/index.ts';
import { AuthenticationException } from '../../../client/index.ts';
import { connectToCluster } from '../../../tools/migration/index.ts';
import { UsageError, type CliContext } from '../../runtime/context.ts';
import { TableTypes, isInBrackets } from '../../targets/table_types.ts';
import type { CopyOptions } from './options.ts';

export const RANGE = ['start', 'stop', 'prefix'] as const;

export type RangeFlags = Readonly<Partial<Record<(typeof RANGE)[number], string>>>;
type Range = Record<string, Uint8Array>;

/** A served store connects to the cluster itself, so this machine may have no way there. */
const TYPES_TIMEOUT_MS = 3000;

/**
 * Returns the bounds as `scan` reads them. Those without brackets are bytes if the cluster cannot be
 * asked. Throws UsageError for a wrong part, and for bounds that the tables read differently.
 */
export async function rangeOf(
  context: CliContext,
  url: string,
  { tables, connection }: CopyOptions,
  flags: RangeFlags,
): Promise<Range> {
  const given = RANGE.filter((role) => flags[role] !== undefined);
  const convert = async (
    read: (text: string, role: KeyRole) => Promise<Uint8Array | null> | null,
  ): Promise<Range> => {
    const range: Range = {};
    for (const role of given)
      range[role] = (await read(flags[role]!, role)) ?? fromStringBinary(flags[role]!);
    return range;
  };
  const bytes = await convert(() => null);
  const hasParts = given.some((role) => isInBrackets(flags[role]!));
  if (given.length === 0) return bytes;
  const ranges: Range[] = [];
  try {
    await using cluster = await connectToCluster(url, {
      timeoutMs: TYPES_TIMEOUT_MS,
      ...connection,
    });
    const readIn = async (table: string, text: string, role: KeyRole): Promise<Uint8Array | null> =>
      text.startsWith('[')
        ? TableTypes.readParts(context, cluster, table, text, role)
        : (await TableTypes.read(context, cluster, table)).row(text, role);
    for (const table of tables ?? (await cluster.admin.listTables()))
      ranges.push(await convert((text, role) => readIn(table, text, role)));
  } catch (error) {
    if (!(error instanceof StoreException)) throw error;
    if (!hasParts) return bytes;
    if (error instanceof AuthenticationException) throw error;
    error.message += `; a bound in brackets needs the cluster's types, so without them write its bytes as \\xNN`;
    throw error;
  }
  if (ranges.every((one) => isDeepStrictEqual(one, ranges[0]))) return ranges[0] ?? bytes;
  throw new UsageError(
    'the tables have different keys, so one range cannot fit them all: pull each kind with --tables',
  );
}
