/** Plans which files a vacuum removes, and whether disk space is short. It does no I/O. */
import { sizesByPath, sumFileBytes } from '../../../storage/manifest/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';
import type { VacuumHolder } from '../../../base/model/index.ts';

/** Disk space that a vacuum leaves free for the WAL and for flushes. */
const SPARE_BYTES: number = 256 * 1024 * 1024;

interface PlanFacts {
  readonly table: string;
  /** The files of the live table, and of the dropped tables of its name. */
  readonly live: readonly FileRecord[];
  readonly dropped: readonly FileRecord[];
  readonly isCompactionEnabled: boolean;
  readonly walSegments: number;
  /** Infinity if unknown. */
  readonly freeBytes: number;
}

/** Files to be deleted, unless a holder keeps them. */
interface VacuumRemoval {
  readonly what: 'store files' | 'history files' | 'files of dropped tables' | 'WAL segments';
  readonly files: number;
  /** Null if the data is given up. */
  readonly replacedBy: string | null;
}

export interface VacuumPlan {
  readonly table: string;
  readonly removes: readonly VacuumRemoval[];
  /** The size of the table's store files and history files. */
  readonly bytes: number;
  /** The disk may not hold the removed cells twice, so compactions do not write them as history. */
  readonly isShortOfSpace: boolean;
  readonly holders: readonly VacuumHolder[];
}

/** Returns the plan. The holders are looked up separately, because a vacuum does so at its end. */
export function planVacuum(facts: PlanFacts): Omit<VacuumPlan, 'holders'> {
  const { table, live, dropped, walSegments, freeBytes } = facts;
  const history = live.filter(({ kind }) => kind === 'history');
  const compacted = facts.isCompactionEnabled ? live.filter(({ kind }) => kind !== 'history') : [];
  const removes: VacuumRemoval[] = [
    {
      what: 'store files',
      files: sizesByPath(compacted).size,
      replacedBy: 'files of their live cells',
    },
    { what: 'history files', files: sizesByPath(history).size, replacedBy: null },
    { what: 'files of dropped tables', files: sizesByPath(dropped).size, replacedBy: null },
    { what: 'WAL segments', files: walSegments, replacedBy: 'a flush of all tables' },
  ];
  return {
    table,
    removes: removes.filter(({ files }) => files > 0),
    bytes: sumFileBytes([...live, ...dropped]),
    isShortOfSpace: freeBytes < sumFileBytes(compacted) + SPARE_BYTES,
  };
}
