/**
 * The manifest records a large transaction's commit after the WAL does. After a crash in between it
 * still lists the files as staged, although the transaction cannot be rolled back any more.
 */
import { type FileRecord, type ManifestReader, remove } from '../../manifest/index.ts';
import type { DamagedFile } from '../file_check.ts';
import type { Decisions } from './decisions.ts';
import { committedAt } from './orphan_file.ts';
import type { RepairPlan } from './plan.ts';
import { placeFile } from './tables.ts';

/**
 * Gives a damaged staged file of a committed transaction to its table, and returns it as a store
 * file that may be repaired. Returns any other file as it is. The next open installs the
 * transaction's intact files.
 */
export function installIfCommitted(
  plan: RepairPlan,
  decisions: Decisions,
  file: DamagedFile,
): DamagedFile {
  const { state } = plan;
  const staged = file.records.find(({ kind }) => kind === 'staged');
  const tso = staged === undefined ? null : commitTsoOf(state, decisions, staged);
  if (staged === undefined || tso === null) return file;
  const facts = {
    ...staged,
    kind: 'store' as const,
    firstRow: staged.firstRow!,
    lastRow: staged.lastRow!,
    flags: staged.flags.filter((flag) => flag === 'tags'),
  };
  plan.apply(remove('file', staged.id));
  placeFile(plan, committedAt({ facts }, tso).facts);
  // The WAL archive gets no record of the file, so an incremental backup would leave it out.
  plan.endsBackupChains = true;
  const records = [...state.all('file')].filter(({ path }) => path === staged.path);
  return { ...file, records, isRepairable: true };
}

/** Returns null unless the status table proves the commit of the file's transaction. */
function commitTsoOf(state: ManifestReader, decisions: Decisions, file: FileRecord): bigint | null {
  const owner = [...state.all('transaction')].find(({ fileIds }) => fileIds.includes(file.id));
  const tso = owner === undefined ? null : decisions.commitTsoOf(owner.id);
  const table = state.get('table', file.tableId);
  // A restore can bring an expired transaction back as prepared, in a table newer than its commit.
  return tso !== null && table?.droppedTso === null && table.createdTso < tso ? tso : null;
}
