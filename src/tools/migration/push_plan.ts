/** Decides what a push does to each table, and refuses it, before any table is changed. */
import { withoutEntries, isHiddenTable } from '../../base/model/index.ts';
import { MigrationException } from './errors.ts';
import { readFollowing } from './following.ts';
import { nameOf } from './push_state.ts';
import type { PushedTable, SourceTable } from './push_state.ts';
import { inUse, mayDrop } from './push_targets.ts';
import type { PushRun, PushTargets, Target } from './push_targets.ts';
import { familyNames, retentionOf } from './schemas.ts';

/**
 * | action   | the cluster's table                                             |
 * | -------- | --------------------------------------------------------------- |
 * | create   | is absent                                                       |
 * | fill     | exists and is empty                                             |
 * | continue | has a valid copy, or part of one                                |
 * | empty    | has a copy that a change on either side has made invalid        |
 * | replace  | is foreign: it is emptied after a snapshot                      |
 * | drop     | is the copy of a table that was dropped                         |
 * | leave    | is absent or foreign, and the local table was dropped           |
 */
export type PushAction = 'create' | 'fill' | 'continue' | 'empty' | 'replace' | 'drop' | 'leave';

export interface Step {
  readonly name: string;
  /** Undefined if the local table was dropped. */
  readonly source: SourceTable | undefined;
  /** Undefined if the table is new to the push. */
  readonly pushed: PushedTable | undefined;
  readonly target: Target;
  readonly action: PushAction;
}

type Request = Pick<PushRun, 'store' | 'state' | 'wanted'>;

/** Returns the requested tables that the push knows. */
export const wantedTables = ({ state, wanted }: Request): PushedTable[] =>
  state.tables.filter((table) => wanted?.includes(nameOf(table)) ?? true);

/** Returns the requested tables that the push knows and has not cut over. */
export const unfinishedTables = (request: Request): PushedTable[] =>
  wantedTables(request).filter(({ cutoverTso }) => cutoverTso === null);

/**
 * Returns whether a requested table is not cut over. Throws TableNotFoundException,
 * TableNotEnabledException and MigrationException for a request that the store cannot meet.
 */
export function checkLocalTables(request: Request): boolean {
  const { catalog, readPoint } = request.store.engine;
  const known = wantedTables(request);
  for (const name of request.wanted ?? []) {
    if (!known.some((table) => nameOf(table) === name)) catalog.get(name);
  }
  for (const table of known) {
    const local = catalog.find(nameOf(table));
    if (table.cutoverTso === null || local?.id !== table.source.id) continue;
    if (local.settings.readOnly) continue;
    throw new MigrationException(
      `cannot push table ${local.name}: it was cut over, and has been made writable since. Leave it out with --tables, or run cellar push --cancel and push it with --replace`,
    );
  }
  const sources = findSources(request, readPoint.appliedTso);
  for (const name of sources.keys()) catalog.enabled(name);
  if (sources.size + known.length === 0) throw new MigrationException('there is no table to push');
  return sources.size + unfinishedTables(request).length > 0;
}

/**
 * Returns the steps that bring the cluster's tables to the local ones as of `tso`. Throws
 * MigrationException for a table that is followed or foreign, and for a codec that the cluster lacks.
 */
export async function planTables(run: PushRun, targets: PushTargets, tso: bigint): Promise<Step[]> {
  const sources = findSources(run, tso);
  const known = new Map(unfinishedTables(run).map((table) => [nameOf(table), table]));
  const following = readFollowing(run.store.engine);
  const steps: Step[] = [];
  for (const name of new Set([...known.keys(), ...sources.keys()])) {
    if (following?.tables.includes(name) === true) {
      throw new MigrationException(
        `cannot push table ${name}: it follows ${following.url}, so its changes could loop. Leave it out with --tables, or run cellar pull --unfollow`,
      );
    }
    const [source, pushed] = [sources.get(name), known.get(name)];
    const found = { name, source, pushed, target: await targets.inspect(name, pushed) };
    steps.push({ ...found, action: chooseAction(found) });
  }
  const foreign = steps.filter(({ action }) => action === 'replace').map(({ name }) => name);
  if (foreign.length > 0 && !run.replace) throw inUse(foreign, run.state);
  for (const { source, pushed, action } of steps) {
    const isUnchanged = action === 'continue' && isSameSchema(pushed!.source, source!);
    if (source !== undefined && !isUnchanged) await targets.tryCodecs(source.schema);
  }
  return steps;
}

/** One line of a dry run. */
export interface PlannedPush {
  readonly table: string;
  readonly action: PushAction;
  /** Present if the push's own table has cells that it cannot prove to have sent. */
  readonly hasForeignCells?: true;
}

/** Returns what a push would do now. It reads the push's own tables whole. Throws as `planTables`. */
export async function previewPush(run: PushRun, targets: PushTargets): Promise<PlannedPush[]> {
  const steps = await planTables(run, targets, run.store.engine.readPoint.appliedTso);
  const plan: PlannedPush[] = [];
  for (const { name, action, target, pushed } of steps) {
    const isMixed = target.kind === 'own' && !(await targets.holdsOnlyPushedCells(pushed!));
    plan.push({ table: name, action, ...(isMixed && { hasForeignCells: true }) });
  }
  return plan;
}

function chooseAction({ source, pushed, target }: Omit<Step, 'action'>): PushAction {
  if (source === undefined) return mayDrop(target) ? 'drop' : 'leave';
  switch (target.kind) {
    case 'absent':
      return 'create';
    case 'empty':
      return 'fill';
    case 'foreign':
      return 'replace';
    case 'own': {
      if (pushed?.isPrepared !== true || !keepsCells(pushed.source, source)) return 'empty';
      const copied = familyNames(pushed.source.schema);
      return copied.every((family) => target.families.includes(family)) ? 'continue' : 'empty';
    }
  }
}

/** Returns the requested tables as of `tso` that are not cut over, by name. */
function findSources({ store, state, wanted }: Request, tso: bigint): Map<string, SourceTable> {
  const done = state.tables.filter(({ cutoverTso }) => cutoverTso !== null);
  const doneIds = new Set(done.map(({ source }) => source.id));
  const sources = [...store.engine.manifest.all('table')]
    .filter(({ id, name }) => !doneIds.has(id) && (wanted?.includes(name) ?? !isHiddenTable(name)))
    .filter(({ createdTso, droppedTso }) => createdTso <= tso && (droppedTso ?? tso + 1n) > tso)
    .map(({ id, name, schemas }) => {
      const { schema, familyIds } = schemas.findLast((version) => version.tso <= tso)!;
      // The indexes are built anew on the other side. On Apache HBase, entries have another form.
      return [name, { id, schema: withoutEntries(schema), familyIds }] as const;
    });
  return new Map(sources);
}

/** Returns whether a copy of `old` stays valid: the same table, and its families' same rules. */
function keepsCells(old: SourceTable, now: SourceTable): boolean {
  const rulesOf = ({ schema, familyIds }: SourceTable): string[] =>
    schema.families.map((family) => JSON.stringify([familyIds[family.name], retentionOf(family)]));
  const current = rulesOf(now);
  return old.id === now.id && rulesOf(old).every((rules) => current.includes(rules));
}

/** Returns whether the schemas are equal but for READONLY, which the cut-over changes. */
export function isSameSchema(a: SourceTable, b: SourceTable): boolean {
  const textOf = ({ schema }: SourceTable): string => {
    const attributes = Object.entries(schema.attributes).filter(([name]) => name !== 'READONLY');
    return JSON.stringify([attributes, schema.configuration, schema.families]);
  };
  return textOf(a) === textOf(b);
}
