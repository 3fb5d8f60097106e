/**
 * A program that names no timestamp, as plain data. Like those of ../program.ts, it stays valid when
 * any element of a list or any optional member is removed.
 */
import type { ClockKind } from '../clock.ts';
import type { Event, Program, RowOperation, Style } from '../program.ts';

/** A two-phase transaction of more bytes than this keeps its cells in files. */
export const SPILL_BYTES = 2048;

type Operations = { operations: RowOperation[] };

/** One call of a table. */
export type Call = (
  | RowOperation
  | ({ kind: 'batch' | 'mutateRow' | 'mutateRows' } & Operations)
  /** Its condition is that the column has the value which the map has. */
  | { kind: 'checkAndMutate'; column: string; action: RowOperation }
) &
  Style & { unawaited?: true };

export interface LoadStep extends Style {
  kind: 'load';
  loads: RowOperation[][];
  isolation: 'blind' | 'snapshot' | 'serializable';
  onePhase?: true;
  rollsBack?: true;
  /** Steps between the prepare and the decision. */
  meanwhile: Step[];
}

export type Step =
  | Call
  | LoadStep
  /** With a prefix it is `table.transact`, and otherwise `db.transact`. `exact` passes `{ prefix }`. */
  | ({ kind: 'transact'; prefix?: string; exact?: true; scans?: true } & Operations & Style)
  | { kind: 'deleteRange'; prefix: string }
  /** Repeats steps with new values and, if it `spreads`, on new rows. */
  | { kind: 'burst'; times?: number; spreads?: true; steps: Step[] }
  /** Copies the store, runs the `lost` steps, and goes on with the copy. */
  | { kind: 'restore'; by: 'backup' | 'fork' | 'overwrite'; lost: Step[] }
  | { kind: 'event'; event: Event }
  | { kind: 'reopen' | 'kill' | 'compare' };

export interface MapProgram extends Omit<Program, 'steps'> {
  clock: ClockKind;
  /** The oracle reserves little time, so that no jump after a crash hides a fault of recovery. */
  shortWindow?: true;
  /** The versions that each family keeps. */
  versions: Record<string, number>;
  steps: Step[];
}
