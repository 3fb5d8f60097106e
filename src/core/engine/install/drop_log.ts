/**
 * Keeps the rule of each flush or compaction that has dropped cells (region/drop_rule.ts), until
 * incremental backups have copied it. A rule is committed with its rewrite's files. The WAL could
 * not hold it, because a crash can keep a control record without its install, or the reverse.
 *
 *     setting                                       value
 *     dropped/<tso>/<region id>/<family id>/<index>  a `RecordedDrop`, as in codec/tagged_json.ts
 */
import { plainOf, richOf } from '../../../base/codec/index.ts';
import { put, remove, settingsUnder } from '../../../storage/manifest/index.ts';
import type { Edit, FileRecord, Manifest } from '../../../storage/manifest/index.ts';
import type { DropRule } from '../../../storage/region/index.ts';
import type { FilePlace } from '../state/store_files.ts';
import type { LogArchive } from './log_archive.ts';

const PREFIX = 'dropped/';

export interface RecordedDrop extends DropRule {
  /** The TSO of the install, from which reads lack the cells. */
  readonly tso: bigint;
  readonly tableId: number;
  readonly familyId: number;
}

export interface DropLogDependencies {
  readonly manifest: Manifest;
  readonly archive: LogArchive;
}

const nameOf = (tso: bigint, regionId: number | null, familyId: number, index = 0): string =>
  `${PREFIX}${tso}/${regionId}/${familyId}/${index}`;

const tsoOf = (key: string): bigint => BigInt(key.slice(0, key.indexOf('/')));

/**
 * Returns the edits that record the rules of the install at `tso`, if a backup may need them, and
 * that remove those which none needs. A rule stays as long as the WAL of its time, from which a
 * chain can continue even after its last backup was deleted.
 */
export function recordDrops(
  { manifest, archive }: DropLogDependencies,
  tso: bigint,
  drops: readonly { readonly place: FilePlace; readonly rules: readonly DropRule[] }[],
): Edit[] {
  const isWanted = archive.underWay.size > 0 || archive.chainsNeedAbove() !== null;
  const removals = [...settingsUnder(manifest, PREFIX).keys()]
    .filter((key) => !isWanted || tsoOf(key) < archive.prunedBelowTso)
    .map((key) => remove('setting', PREFIX + key));
  if (!isWanted) return removals;
  const additions = drops.flatMap(({ place: { table, region, family }, rules }) =>
    rules.map((rule, index) => {
      const drop: RecordedDrop = { ...rule, tso, tableId: table.id, familyId: family.id };
      const name = nameOf(tso, region.id, family.id, index);
      return put('setting', { name, value: JSON.stringify(plainOf(drop)) });
    }),
  );
  return [...removals, ...additions];
}

/** Returns the edit that removes the rule of the flush that wrote this file. */
export const forgetDrop = ({ addedTso, regionId, familyId }: FileRecord): Edit =>
  remove('setting', nameOf(addedTso, regionId, familyId));

/** Returns the rules of the installs in (from, to], the oldest first. */
export function listDrops(manifest: Manifest, from: bigint, to: bigint): RecordedDrop[] {
  return [...settingsUnder(manifest, PREFIX)]
    .filter(([key]) => tsoOf(key) > from && tsoOf(key) <= to)
    .map(([, value]) => richOf(JSON.parse(value)) as RecordedDrop)
    .sort((a, b) => Number(a.tso - b.tso));
}
