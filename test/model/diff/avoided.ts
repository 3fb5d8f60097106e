/** Shapes that rounds do not have, because HBase is wrong there, loops, or answers by chance (README.md). */
import type { Family, MutationCommand, ScanCommand } from './commands.ts';

/** HBase loops for ever when it looks for the next column from an empty qualifier in such blocks (README.md). */
export const isPrefixCoded = (family: Family): boolean =>
  ['PREFIX', 'DIFF', 'FAST_DIFF'].includes(family['DATA_BLOCK_ENCODING'] as string);

/** Nothing makes HBase's readers seek oddly. An altered family keeps it so. */
export const isPlain = (family: Family): boolean =>
  !('DATA_BLOCK_ENCODING' in family) && family['BLOOMFILTER'] !== 'ROWCOL';

/**
 * With NEW_VERSION_BEHAVIOR and MIN_VERSIONS above 1 a read of one version of a named column is also given the expired one behind it,
 * if its file does not happen to be left there (HBase: NewVersionBehaviorTracker#checkVersions, #getColumnHint).
 */
export const showsExpired = (family: Family): boolean =>
  'NEW_VERSION_BEHAVIOR' in family && Number(family['MIN_VERSIONS'] ?? 0) > 1;

/** Whether a raw scan may leave the empty column when it has its versions: HBase then looks for the next column, at times for ever. */
export const leavesEmptyColumn = (scan: ScanCommand, hasEmptyQualifier: boolean): boolean =>
  scan.raw === 1 && hasEmptyQualifier && scan.columns === undefined;

/**
 * Whether one commit has two markers of times up to theirs for the same column of a family with NEW_VERSION_BEHAVIOR: HBase keeps
 * the last of them in key order, that is the older, and forgets the version markers between them.
 */
export function forgetsMarker(mutations: readonly MutationCommand[], family: string): boolean {
  const columns: string[] = [];
  let whole = 0;
  for (const mutation of mutations) {
    if (mutation.op !== 'delete' || mutation.versions || mutation.familyVersions) continue;
    if (mutation.columns === undefined) {
      if (mutation.families?.includes(family) ?? true) whole++;
    } else {
      const named = mutation.columns.filter(([f]) => f === family).map(([, q]) => q);
      columns.push(...new Set(named));
    }
  }
  return whole > 1 || (whole > 0 && columns.length > 0) || new Set(columns).size < columns.length;
}

/**
 * Whether a put without a timestamp meets a delete of the latest version in its column, or any
 * increment or append. A DependentColumnFilter compares the timestamps of different columns.
 */
export function stampsTwice(mutations: readonly MutationCommand[]): boolean {
  const put = mutations
    .flatMap((mutation) => (mutation.op === 'put' ? mutation.cells : []))
    .filter(({ ts }) => ts === undefined)
    .map(({ f, q }) => `${f}:${q}`);
  return mutations.some((mutation) => {
    if (mutation.op === 'increment' || mutation.op === 'append') return put.length > 0;
    if (mutation.op !== 'delete' || mutation.ts !== undefined) return false;
    return (mutation.versions ?? []).some(([f, q]) => put.includes(`${f}:${q}`));
  });
}
