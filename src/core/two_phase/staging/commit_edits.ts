/** Builds the manifest edits that turn a committed transaction's staged files into store files. */
import { compareBytes } from '../../../base/cell/index.ts';
import { PART_FLAG } from '../../engine/index.ts';
import type { TransactionHost, TableState } from '../../engine/index.ts';
import { put, remove } from '../../../storage/manifest/index.ts';
import type { Edit, FileRecord, Manifest } from '../../../storage/manifest/index.ts';
import { archivedStaged } from './staged_files.ts';

/** On disk: the staged file has cells that take the commit's timestamp. */
export const LATEST_FLAG = 'latest';
/** On disk: some of the transaction's cells without a timestamp are delete markers. */
export const MARKERS_FLAG = 'markers';

/** Returns the edits for the transaction committed at `tso`, by the tables' current regions. */
export function buildCommitEdits(
  { catalog, archive, manifest }: Pick<TransactionHost, 'catalog' | 'archive' | 'manifest'>,
  txnId: bigint,
  staged: readonly FileRecord[],
  tso: bigint,
): Edit[] {
  const live = staged.flatMap((file) => {
    const table = catalog.byId(file.tableId);
    return table === undefined ? [] : buildRecords(manifest, table, file, tso);
  });
  const archived = archive.copiesOf([...live, ...archivedStaged(txnId, staged, tso)]);
  const edits: Edit[] = [
    ...staged.map(({ id }) => remove('file', id)),
    ...[...live, ...archived].map((record) => put('file', record)),
  ];
  const prepared = manifest.get('transaction', txnId);
  if (prepared === undefined) return edits;
  return [...edits, put('transaction', { ...prepared, state: 'COMMITTED', tso, fileIds: [] })];
}

/** Returns one record for each region that has rows of the file; none if its family is gone. */
function buildRecords(
  manifest: Manifest,
  table: TableState,
  file: FileRecord,
  tso: bigint,
): FileRecord[] {
  if (!table.families.some(({ id }) => id === file.familyId)) return [];
  const timestamp = file.flags.includes(LATEST_FLAG) ? tso >> 18n : null;
  const regions = table.regions.filter(
    ({ startKey, endKey }) =>
      compareBytes(startKey, file.lastRow!) <= 0 &&
      (endKey.length === 0 || compareBytes(endKey, file.firstRow!) > 0),
  );
  const share = 1 / regions.length;
  return regions.map((region) => ({
    ...file,
    ...(timestamp === null ? {} : timeRangeAt(file, timestamp)),
    id: manifest.takeId('file'),
    regionId: region.id,
    kind: 'store',
    sizeBytes: Math.round(file.sizeBytes * share),
    cellCount: Math.max(1, Math.round(file.cellCount * share)),
    minWriteNumber: tso,
    maxWriteNumber: tso,
    stamp: { writeNumber: tso, timestamp },
    flags: [
      ...file.flags.filter((flag) => flag === 'tags'),
      'bulk',
      ...(regions.length > 1 ? [PART_FLAG] : []),
    ],
    addedTso: tso,
  }));
}

/** The time range of a file whose cells take the timestamp `ms`. A marker reaches down to 0. */
function timeRangeAt(
  file: FileRecord,
  ms: bigint,
): Pick<FileRecord, 'minTimestamp' | 'maxTimestamp'> {
  return { minTimestamp: file.minTimestamp === 0n ? 0n : ms - 1n, maxTimestamp: ms };
}
