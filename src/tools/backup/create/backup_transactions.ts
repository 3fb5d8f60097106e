/**
 * Two-phase transactions in backups. The status table (core/two_phase/ledger.ts), with the states and the
 * cells of small transactions, is backed up like any table: a checkpoint, then the WAL. A part also
 * gets the staged files of large transactions that were prepared within it and are not in the chain
 * yet, with their records as they were before the decision.
 */
import { ARCHIVED_FLAG, hiddenName } from '../../../core/engine/index.ts';
import type { StoreParts } from '../../../core/engine/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';
import { LEDGER_TABLE, archivedFor, stagedFlags } from '../../../core/two_phase/index.ts';
import type { LedgerRecord } from '../../../core/two_phase/index.ts';
import type { BackedRecord, Backup, CatalogTable, PreparedName } from '../chain/format.ts';
import { regionsOf } from '../chain/increments.ts';

/** Returns the status table's name for a checkpoint; none if the table does not exist yet. */
export const ledgerNames = ({ catalog }: StoreParts): string[] =>
  catalog.find(hiddenName(LEDGER_TABLE)) === undefined ? [] : [hiddenName(LEDGER_TABLE)];

/**
 * Returns the ledger for the part that follows `parent`. Returns null if there is none, or if the
 * chain lacks its earlier commits: a part has the ledger only if all since its creation have it.
 */
export function ledgerOf(engine: StoreParts, parent: Backup): CatalogTable | null {
  const { manifest, catalog } = engine;
  const state = catalog.find(hiddenName(LEDGER_TABLE));
  const record = state === undefined ? undefined : manifest.get('table', state.id);
  if (record === undefined) return null;
  const isWhole = parent.parts.every(
    ({ ledger, toTso }) => ledger !== undefined || toTso < record.createdTso,
  );
  if (!isWhole) return null;
  return { record, regions: regionsOf(engine, record.id) };
}

export const namesOf = (records: readonly LedgerRecord[]): PreparedName[] =>
  records.map(({ id, namespace, label, rows, cells, bytes, digest, isStaged, origins }) => ({
    txnId: BigInt(id),
    namespace,
    label,
    rows,
    cells,
    bytes,
    digest,
    isStaged,
    ...(origins === undefined ? {} : { origins }),
  }));

export interface StagedRecords {
  readonly records: readonly BackedRecord[];
  /** Releases the hold on the files. */
  release(): Promise<void>;
}

/**
 * Returns the staged files of `prepared` and of the transactions decided after `from`, and holds
 * them until `release`. The latter come from the archive, which the caller must hold from that TSO
 * on. Unless `tableIds` is null, only transactions that write one of those tables count.
 */
export function stagedRecords(
  engine: StoreParts,
  prepared: readonly LedgerRecord[],
  span: { readonly from: bigint; readonly to: bigint },
  tableIds: ReadonlySet<number> | null,
): StagedRecords {
  const { manifest, files } = engine;
  const ids = new Set(prepared.map(({ id }) => BigInt(id)));
  const byId = new Map<bigint, FileRecord[]>();
  for (const { id, state, fileIds } of manifest.all('transaction')) {
    if (state !== 'PREPARED' || !ids.has(id)) continue;
    byId.set(
      id,
      fileIds.flatMap((fileId) => manifest.get('file', fileId) ?? []),
    );
  }
  for (const record of manifest.all('file')) {
    const id = record.flags.includes(ARCHIVED_FLAG) ? archivedFor(record) : null;
    if (id === null || record.addedTso <= span.from) continue;
    // A transaction that was both prepared and decided after the part's end is not in the part.
    if (record.addedTso > span.to && !ids.has(id)) continue;
    byId.getOrInsert(id, []).push(record);
  }
  const records: BackedRecord[] = [];
  for (const [txnId, found] of byId) {
    if (tableIds !== null && !found.some(({ tableId }) => tableIds.has(tableId))) continue;
    found.sort((a, b) => a.id - b.id);
    for (const one of found) {
      const record: FileRecord = { ...one, kind: 'staged', flags: stagedFlags(one), addedTso: 0n };
      records.push({ role: 'staged', record, txnId });
    }
  }
  const release = files.hold(records.map(({ record }) => record.path));
  return { records, release };
}
