/** What one repair will do and lose. */
import { NO_BYTES } from '../../../base/cell/index.ts';
import { type FileSystem, type Hole, readingAround } from '../../../io/index.ts';
import type { DataLayout, Edit, IdKind, ManifestState } from '../../manifest/index.ts';
import { ONLY, put } from '../../manifest/index.ts';
import type { CheckWork, Loss } from '../report.ts';

const NEXT_ID = {
  table: 'nextTableId',
  family: 'nextFamilyId',
  region: 'nextRegionId',
  file: 'nextFileId',
} as const;

/** Returns a loss whose bounds are open unless they are given. */
export function openLoss(loss: Pick<Loss, 'kind' | 'path'> & Partial<Loss>): Loss {
  const open = { startRow: NO_BYTES, stopRow: NO_BYTES, firstTso: null, lastTso: null };
  return { table: null, family: null, ...open, ...loss };
}

/** Planning changes `state` in memory, and leaves every write to the steps. */
export class RepairPlan {
  readonly work: CheckWork;
  readonly layout: DataLayout;
  readonly state: ManifestState;
  /** The unreadable sectors that `fs` has met. */
  readonly holes: Hole[] = [];
  /** Reads zeros for unreadable sectors. */
  readonly fs: FileSystem;
  readonly actions: string[] = [];
  losses: Loss[] = [];
  /** Steps that write store files under new names, and put their records into `state`. */
  readonly fileSteps: (() => Promise<void>)[] = [];
  /** Steps that change the log in place. */
  readonly logSteps: (() => Promise<void>)[] = [];
  /** Files to move to `lost+found`, unless the new manifest names them. */
  readonly unwanted: string[] = [];
  /** The log will not reach the bounds that the manifest records. */
  losesLog = false;
  /** The backup chains end even if nothing is lost. */
  endsBackupChains = false;

  constructor(work: CheckWork, layout: DataLayout, state: ManifestState) {
    this.work = work;
    this.layout = layout;
    this.state = state;
    this.fs = readingAround(work.env.fs, this.holes);
  }

  apply(...edits: readonly Edit[]): void {
    for (const edit of edits) this.state.apply(edit);
  }

  /** Records a loss; bounds that are not given are open. */
  lose(loss: Parameters<typeof openLoss>[0]): void {
    this.losses.push(openLoss(loss));
  }

  /** Makes sure that `takeId` never returns this id. */
  reserveId(kind: IdKind, id: number): void {
    const store = this.state.get('store', ONLY)!;
    const field = NEXT_ID[kind];
    if (store[field] <= id) this.apply(put('store', { ...store, [field]: id + 1 }));
  }

  takeId(kind: IdKind): number {
    const id = this.state.get('store', ONLY)![NEXT_ID[kind]];
    this.reserveId(kind, id);
    return id;
  }
}
