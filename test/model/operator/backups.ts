/** Backups of every kind, merges, prunes and restores. */
import {
  pruneBackups,
  prunedIds,
  restoreBackup,
  verifyBackups,
} from '../../../src/tools/backup/index.ts';
import type { RestoreOptions } from '../../../src/tools/backup/index.ts';
import { describe, differences, filtered, overlaid, readContent } from './content.ts';
import type { Content } from './content.ts';
import { together } from './machine.ts';
import { isIntact, list } from './restorable.ts';
import { adoptNewStore } from './transfers.ts';
import { BACKUP_FOLDERS, check, isPlain, STORES } from './world.ts';
import type { BackupModel, Command, Draw, Store, World } from './world.ts';

const covers = (backup: BackupModel, tables: readonly string[] | null) =>
  backup.tables === null || tables?.every((name) => backup.tables!.includes(name)) === true;

/** A table stays disabled only if it was so at the restored point or at the backup's end. */
function expectEnabled(backup: BackupModel, restored: Content, found: Content) {
  for (const [name, { isEnabled }] of restored) {
    const wasEnabled = isEnabled && backup.content.get(name)?.isEnabled !== false;
    check(found.get(name)!.isEnabled || !wasEnabled, `the restored table ${name} is disabled`);
  }
}

/** Asserts that a backup verifies, and restores what the model has for its end and a point before. */
async function expectRestorable(world: World, dest: string, id: string, backup: BackupModel) {
  if (!isIntact(backup)) return;
  const point = world.pick(backup.points);
  await world.machine.inspect(async (process) => {
    const { faults } = await verifyBackups(process.env, dest, [id]);
    check(faults.length === 0, `backup ${id} does not verify: ${JSON.stringify(faults)}`);
    for (const state of point === undefined ? [backup] : [backup, point]) {
      if (state.content.size === 0) continue;
      const asOf = 'tso' in state ? { asOf: state.tso } : {};
      const dir = `/restored-${world.next()}`;
      try {
        await restoreBackup(process.env, dest, dir, { id, transactions: 'leave', ...asOf });
      } catch (error) {
        const lacksHistory = (error as Error).message.includes('without its history');
        if (lacksHistory && state === point && point.mayLackHistory === true) continue;
        throw error;
      }
      const found = await readContent(await process.open(dir));
      const wrong = differences(state.content, found);
      check(wrong.length === 0, `in backup ${id}, ${describe(wrong)}`);
      expectEnabled(backup, state.content, found);
    }
  });
}

/** Asserts that for each backup which a prune takes, a newer one of its store and tables stays. */
export function expectNewestKept(all: readonly BackupModel[], removed: readonly BackupModel[]) {
  for (const gone of removed) {
    const standsFor = (one: BackupModel) =>
      !removed.includes(one) &&
      one.identity === gone.identity &&
      one.order > gone.order &&
      covers(one, gone.tables);
    check(all.some(standsFor), `prune removes the newest backup of store ${gone.identity}`);
  }
}

/** Whether the store took all of its identity's backups in the folder, and the newest can go on. */
function hasChain(store: Store, backups: readonly BackupModel[]) {
  const own = backups.filter(({ identity }) => identity === store.identity);
  const isTaken = own.every(({ order }) => store.backups.includes(order));
  const newest = own.at(-1);
  const isLast = newest?.order === store.backups.at(-1);
  return !store.isRepaired && isTaken && isLast && newest?.tables === null && !newest.isStandalone;
}

/** Operators mostly repeat their last backup's store, folder and tables, which makes long chains. */
function drawRoutine(world: World) {
  const { random, routine } = world;
  if (routine !== null && world.stores.has(routine.dir) && random.chance(0.6)) return routine;
  const dir = world.pickStore((store) => store.content.size > 0);
  if (dir === undefined) return null;
  const dest = random.chance(0.8) ? BACKUP_FOLDERS[0]! : world.pick(BACKUP_FOLDERS)!;
  const table = world.pick(world.stores.get(dir)!.content.keys())!;
  return { dir, dest, ...(random.chance(0.25) ? { tables: [table] } : {}) };
}

export const backup: Draw = (world) => {
  world.routine = drawRoutine(world);
  if (world.routine === null) return null;
  const { random } = world;
  const { dir, dest, ...selection } = world.routine;
  const hasOwn = world.stores.get(dir)!.backups.length > 0;
  const incremental = random.chance(hasOwn ? 0.6 : 0.1);
  const options = {
    incremental,
    ...(incremental
      ? {}
      : { standalone: random.chance(hasOwn ? 0.6 : 0.1), link: random.chance(0.2) }),
    ...selection,
  };
  return backingUp(world, { dir, dest, prunesMeanwhile: hasOwn && random.chance(0.15) }, options);
};

export function backingUp(
  world: World,
  { dir, dest, prunesMeanwhile = false }: { dir: string; dest: string; prunesMeanwhile?: boolean },
  options: { incremental: boolean; standalone?: boolean; link?: boolean; tables?: string[] },
): Command {
  const { incremental } = options;
  const run = async () => {
    const store = world.stores.get(dir);
    if (store === undefined || store.damage?.isTouched === true) return;
    const models = world.backups.get(dest)!;
    const hasTables = (options.tables ?? []).every((name) => store.content.has(name));
    const canGoOn = options.tables === undefined && hasChain(store, [...models.values()]);
    const delayMs = prunesMeanwhile && models.size > 0 ? world.random.int(100) : null;
    // A store in the place of another one takes its backup, and then throws.
    const mayStandIn = [...models.values()].some(
      (one) => one.dir === dir && one.identity !== store.identity,
    );
    const allowLoss = (error: Error) => {
      if (!mayStandIn || !error.message.includes('was taken, but this store began empty'))
        throw error;
    };
    const outcome = await world.attemptOn(
      dir,
      (db, { env, work }) =>
        together([
          db.backups.create(dest, { ...options, ...work }).catch(allowLoss),
          delayMs === null
            ? null
            : env.timers.sleep(delayMs).then(() => pruneBackups(env, dest, { chains: 1 }, work)),
        ]),
      store.damage === null && hasTables && store.content.size > 0 && (!incremental || canGoOn),
    );
    await world.expectUnchanged(dir);
    const listed = await list(world, dest);
    const added = listed.filter(({ toTso }) => !models.has(toTso));
    // An interrupted merge leaves two backups with one end.
    const ends = new Set(listed.map(({ toTso }) => toTso));
    check(
      prunesMeanwhile || [...models.keys()].every((tso) => ends.has(tso)),
      'a backup removed another',
    );
    if (outcome.kind !== 'interrupted') {
      const count = outcome.kind === 'done' ? 1 : 0;
      check(added.length === count, `the backup was ${outcome.kind} and added ${added.length}`);
    }
    for (const { id, toTso, fromTso, all, tables, kind } of added) {
      const isIn = (name: string) => all || tables.includes(name);
      const points = store.points.filter(({ tso }) => tso > fromTso && kind === 'incremental');
      const model: BackupModel = {
        order: world.next(),
        toTso,
        parent: kind === 'full' ? undefined : models.get(fromTso),
        isHarmed: false,
        identity: store.identity,
        origin: store.origin,
        dir,
        tables: all ? null : tables,
        content: filtered(store.content, isIn),
        points: points.map((one) => ({ ...one, content: filtered(one.content, isIn) })),
        // The store may have no hold for the WAL after an interruption.
        isStandalone: options.standalone === true || outcome.kind !== 'done',
        mayHavePending: store.mayHavePending,
      };
      // Without an own chain of all tables, an incremental backup continues one of some.
      const hasWhole = [...models.values()].some(
        (one) => store.backups.includes(one.order) && one.tables === null && !one.isStandalone,
      );
      const asked = options.tables ?? (incremental && !hasWhole ? [] : null);
      check(covers(model, asked), `backup ${id} has only ${tables.join()}`);
      models.set(toTso, model);
      store.backups.push(model.order);
      store.isRepaired = false;
      await expectRestorable(world, dest, id, model);
      // A prune could follow any backup, so its plan is judged after each.
      const pruned = await world.machine.inspect(({ env }) =>
        pruneBackups(env, dest, { chains: 1 }, { dryRun: true }).then(prunedIds),
      );
      // As in `noteRemovals`, a state stays if an interrupted merge has left a second backup of it.
      const staying = listed.filter((one) => !pruned.includes(one.id)).map((one) => one.toTso);
      const going = listed.filter((one) => !staying.includes(one.toTso));
      expectNewestKept(
        [...models.values()],
        going.map((one) => models.get(one.toTso)!),
      );
    }
    if (prunesMeanwhile) await noteRemovals(world, dest);
  };
  const text = `backup ${dir} to ${dest} ${JSON.stringify({ ...options, prunesMeanwhile })}`;
  return { text, targets: [dir, dest], run };
}

/** Backs up all tables and then one, and restores without naming a backup or a table. */
export const restoreAfterPartial: Draw = (world) => {
  const dir = world.pickStore((store) => store.damage === null && store.content.size > 1);
  if (dir === undefined) return null;
  const place = { dir, dest: world.pick(BACKUP_FOLDERS)! };
  const table = world.pick(world.stores.get(dir)!.content.keys())!;
  const run = async () => {
    world.interruption = null;
    await backingUp(world, place, { incremental: false }).run();
    await backingUp(world, place, { incremental: false, tables: [table] }).run();
    await restoring(world, place, { chosen: null, overwrite: true }).run();
  };
  const text = `back up ${dir}, then its table ${table}, and restore the newest of ${place.dest}`;
  return { text, targets: [dir, place.dest], run };
};

/** Takes the removals into the model, asserts that one of the rest restores, and returns them. */
export async function noteRemovals(world: World, dest: string) {
  const models = world.backups.get(dest)!;
  const listed = await list(world, dest);
  const removed = [...models].filter(([tso]) => !listed.some(({ toTso }) => toTso === tso));
  for (const [tso] of removed) models.delete(tso);
  for (const { id, toTso } of listed) check(models.has(toTso), `backup ${id} has come back`);
  const sample = world.pick(listed);
  if (sample !== undefined)
    await expectRestorable(world, dest, sample.id, models.get(sample.toTso)!);
  return removed.map(([, model]) => model);
}

export const pickFolder = (world: World, countMin: number) =>
  world.pick(BACKUP_FOLDERS.filter((dest) => world.backups.get(dest)!.size >= countMin));

/** Returns the newest of one store's backups, if that leaves out no table unasked. */
function newestOf(backups: BackupModel[], tables: string[] | null) {
  const newest = backups.filter((one) => covers(one, tables)).slice(-1);
  const last = backups.at(-1);
  if (tables !== null || last === undefined || last.tables === null) return newest;
  const since = backups.slice(Math.max(0, backups.indexOf(newest[0]!)));
  const hasAll = since.every((one) => covers(last, one.tables ?? [...one.content.keys()]));
  return hasAll ? [last] : [];
}

/** Returns the backups that a restore without an id may take: none if it must ask. */
function defaultChoices(all: BackupModel[], world: World, dir: string, tables: string[] | null) {
  const target = world.stores.get(dir);
  const of = (identity?: number | null) => all.filter((one) => one.identity === identity);
  const taken = of(target?.identity).filter(({ order }) => target!.backups.includes(order));
  // After a folder was put back, the backups that were taken at its path are its own, too.
  const atPath = of(target?.identity).filter((one) => one.dir === dir || taken.includes(one));
  // A repair may have lost the records that tell its backups from those of a copy.
  const ofCopies = target?.isRepaired === true ? of(target.identity) : [];
  // Without those records, only the path is left to go by.
  const views = [taken, atPath, ofCopies, ofCopies.filter((one) => one.dir === dir)];
  if (taken.length > 0) return views.flatMap((own) => newestOf(own, tables));
  const near = [of(target?.identity), of(target?.origin)].filter((some) => some.length > 0);
  if (near.length > 0) return [atPath, ...near].flatMap((some) => newestOf(some, tables));
  const offered = all.filter(
    (one) => tables === null || tables.every((name) => one.content.has(name)),
  );
  const replaces = (name: string) => target?.content.has(name) && (tables?.includes(name) ?? true);
  // A store that was restored in the place of another goes on with its history.
  const continues = (one: BackupModel, i: number) =>
    i === 0 ||
    one.identity === all[i - 1]!.identity ||
    (one.origin === all[i - 1]!.identity && one.dir === all[i - 1]!.dir);
  const isOneStore = new Set(offered.map(({ identity }) => identity)).size <= 1;
  // Of several copies of a store, the only one whose backups have the tables needs no asking.
  const ofStore = of(offered[0]?.identity);
  const isOneCopy = new Set(offered.map((one) => one.dir)).size === 1;
  const ofCopy = isOneCopy ? ofStore.filter((one) => one.dir === offered[0]!.dir) : [];
  return [...(isOneStore ? [ofStore, ofCopy] : []), ...(all.every(continues) ? [all] : [])]
    .flatMap((some) => newestOf(some, tables))
    .filter(({ content }) => ![...content.keys()].some(replaces));
}

export const restore: Draw = (world) => {
  const dest = pickFolder(world, 1);
  if (dest === undefined) return null;
  const { random } = world;
  const dir = world.pick(STORES)!;
  const [toTso, named] = world.pick(world.backups.get(dest)!)!;
  const isNamed = random.chance(0.5);
  const point = isNamed && random.chance(0.7) ? world.pick(named.points) : undefined;
  const table = random.chance(0.25) ? world.pick((point ?? named).content.keys()) : undefined;
  const chosen = isNamed ? { toTso, named, point } : null;
  return restoring(world, { dir, dest }, { chosen, table, overwrite: random.chance(0.8) });
};

interface RestoreRequest {
  /** Null for the newest backup. */
  readonly chosen: {
    readonly toTso: bigint;
    readonly named: BackupModel;
    readonly point: BackupModel['points'][number] | undefined;
  } | null;
  readonly table?: string | undefined;
  readonly overwrite: boolean;
}

function restoring(
  world: World,
  { dir, dest }: { dir: string; dest: string },
  { chosen, table, overwrite }: RestoreRequest,
): Command {
  const { toTso, point } = chosen ?? {};
  const isNamed = chosen !== null;
  const tables = table === undefined ? null : [table];
  const options: RestoreOptions = {
    overwrite,
    transactions: 'leave',
    ...(point === undefined ? {} : { asOf: point.tso }),
    ...(tables === null ? {} : { tables }),
  };
  const run = async () => {
    const target = world.stores.get(dir);
    const id = (await list(world, dest)).find((one) => one.toTso === toTso)?.id;
    if ((target !== undefined && target.damage !== null) || (isNamed && id === undefined)) return;
    const models = [...world.backups.get(dest)!.values()];
    const sources = isNamed
      ? [{ ...chosen.named, ...point }]
      : defaultChoices(models, world, dir, tables);
    const restored = sources.map(({ content }) =>
      filtered(content, (name) => tables?.includes(name) ?? true),
    );
    const all = { ...options, ...(isNamed ? { id: id! } : {}) };
    const fits = target === undefined || (isPlain(target) && options.overwrite === true);
    const outcome = await world.attempt(
      ({ env, work }) => restoreBackup(env, dest, dir, { ...all, ...work }),
      isNamed &&
        isIntact(chosen.named) &&
        fits &&
        restored[0]!.size > 0 &&
        point?.mayLackHistory !== true,
    );
    check(outcome.kind !== 'done' || restored.length > 0, 'a restore chose without being asked');
    if (target === undefined)
      await adoptNewStore(world, dir, outcome.kind, restored, sources[0]?.identity);
    else await expectRestoredInto(world, dir, outcome.kind, restored);
    if (outcome.kind !== 'done' || !isNamed) return;
    expectEnabled(chosen.named, restored[0]!, world.stores.get(dir)!.content);
  };
  const which = isNamed ? `backup ${toTso} as of ${point?.tso ?? 'its end'}` : 'the newest';
  const how = `tables ${table ?? 'all'}, overwrite ${options.overwrite}`;
  // A restore that is killed leaves its lease.
  const targets = [dir, `${dest}/.reading-`];
  return { text: `restore ${which} of ${dest} into ${dir}, ${how}`, targets, run };
}

async function expectRestoredInto(world: World, dir: string, kind: string, restored: Content[]) {
  const store = world.stores.get(dir)!;
  const before = store.content;
  const after = restored.map((one) => overlaid(before, one));
  await world.expect(dir, [
    ...(kind === 'done' ? [] : [before]),
    ...(kind === 'refused' ? [] : after),
  ]);
  store.isClosed = kind === 'done';
  if (kind !== 'done' && differences(before, store.content).length === 0) return;
  for (const name of restored[0]!.keys()) store.unfinished.delete(name);
}
