/** Prunes, merges and deletions: of damaged backups, in shared folders, and beside a restore. */
import {
  BackupException,
  deleteBackups,
  describeOwner,
  mergeBackups,
} from '../../../src/tools/backup/index.ts';
import { pruneBackups, prunedIds, restoreBackup } from '../../../src/tools/backup/index.ts';
import type { PruneRule } from '../../../src/tools/backup/index.ts';
import { entriesOf } from '../../../src/tools/backup/chain/format.ts';
import { backingUp, expectNewestKept, noteRemovals, pickFolder } from './backups.ts';
import { together, type Process } from './machine.ts';
import { expectNoOlder, isIntact, list, newestStates } from './restorable.ts';
import { adoptNewStore } from './transfers.ts';
import { check, isPlain, STORES, type Command, type Draw, type World } from './world.ts';

export const prune: Draw = (world) => {
  const dest = pickFolder(world, 2);
  if (dest === undefined) return null;
  const { random } = world;
  const rule = random.chance(0.8) ? { chains: 1 } : { ageMs: random.int(3_600_000) };
  return pruning(world, dest, rule, random.chance(0.5) ? world.pickStore() : undefined);
};

/** `dir` limits the prune to that store. */
function pruning(world: World, dest: string, rule: PruneRule, dir?: string): Command {
  const run = async () => {
    const store = world.stores.get(dir ?? '');
    if (dir !== undefined && store?.damage !== null) return;
    const scope =
      dir === undefined
        ? {}
        : {
            owner: await world.machine.inspect(async (process) =>
              describeOwner((await process.open(dir)).engine, dest),
            ),
          };
    const give =
      (dryRun: boolean) =>
      ({ env, work }: Process) =>
        pruneBackups(env, dest, rule, { ...scope, ...work, dryRun });
    const [planned, isStruck] = [
      await world.machine.inspect(give(true)),
      world.interruption !== null,
    ];
    const outcome = await world.attempt(give(false), true);
    if (outcome.kind === 'done' && !isStruck) {
      check(
        prunedIds(outcome.value).join() === prunedIds(planned).join(),
        'a prune differs from its dry run',
      );
      for (const { reason } of planned.spared) world.journal.count(`spared: ${reason}`);
    }
    const removed = await noteRemovals(world, dest);
    expectNewestKept([...world.backups.get(dest)!.values()], removed);
    check(
      removed.every(({ order }) => store?.backups.includes(order) ?? true),
      "a prune of one store removed another's backup",
    );
  };
  return { text: `prune ${dir ?? 'all'} in ${dest} ${JSON.stringify(rule)}`, targets: [dest], run };
}

/**
 * So that sparing everything does not pass: the second of two equal backups replaces the first, and
 * a chain that has gone on replaces a backup of one table that was taken in between.
 */
export const rotate: Draw = (world) => {
  const dir = world.pickStore((store) => isPlain(store) && store.content.size > 0);
  const dest = pickFolder(world, 0)!;
  if (dir === undefined) return null;
  const copy = world.random.chance(0.3) ? STORES.find((one) => !world.stores.has(one)) : undefined;
  const run = async () => {
    world.interruption = null;
    const full = { incremental: false };
    const tables = [...world.stores.get(dir)!.content.keys()].slice(0, 1);
    const later = world.random.chance(0.7) ? [full] : [{ ...full, tables }, { incremental: true }];
    for (const options of [full, ...later]) await backingUp(world, { dir, dest }, options).run();
    const models = world.backups.get(dest)!;
    const older = [...models.keys()].at(-2)!;
    await pruning(world, dest, { chains: 1 }, dir).run();
    check(!models.has(older), 'a prune kept a backup that a newer one replaces');
    if (copy === undefined) return;
    // A backup of a copy does not replace that of its original.
    const restorable = newestStates(world);
    await world.machine.copy(dir, copy);
    world.stores.set(copy, structuredClone(world.stores.get(dir)!));
    await backingUp(world, { dir: copy, dest }, full).run();
    await pruning(world, dest, { chains: 1 }).run();
    await expectNoOlder(world, restorable);
  };
  return {
    text: `back up ${dir} repeatedly to ${dest}, and prune`,
    targets: [dir, dest, copy ?? dir],
    run,
  };
};

/** Harms a file of a backup, mostly of the newest. */
export const harmBackup: Draw = (world) => {
  const dest = pickFolder(world, 2);
  if (dest === undefined) return null;
  const { random, machine } = world;
  const models = [...world.backups.get(dest)!.values()];
  const model = random.chance(0.7) ? models.at(-1)! : world.pick(models)!;
  const how = world.pick(['flip a bit of', 'cut', 'remove', 'break a sector of'] as const)!;
  const run = async () => {
    const listed = await list(world, dest);
    // An interrupted merge leaves a state twice, of which the model has one.
    if (listed.some(({ replaces }) => listed.some(({ id }) => replaces.includes(id)))) return;
    const backup = listed.find(({ toTso }) => toTso === model.toTso)!;
    const entry = world.pick(entriesOf(backup));
    if (entry === undefined || model.isHarmed) return;
    const [path, at] = [`${dest}/${backup.id}/${entry.path}`, random.int(entry.sizeBytes)];
    const bytes = Buffer.from(machine.read(path));
    bytes[at]! ^= 1;
    if (how === 'remove') await machine.remove(path);
    else if (how === 'break a sector of') await machine.breakSector(path, at);
    else await machine.write(path, how === 'cut' ? bytes.subarray(0, at) : bytes);
    model.isHarmed = true;
  };
  return { text: `${how} a file of ${model.toTso} in ${dest}`, targets: [dest], names: model, run };
};

/** Prunes and merges while a restore is under way, which must still end well. */
export const overlap: Draw = (world) => {
  const dest = pickFolder(world, 2);
  if (dest === undefined) return null;
  const models = world.backups.get(dest)!;
  const model = world.pick([...models.values()].filter(({ content }) => content.size > 0));
  if (model === undefined) return null;
  const delaysMs = [world.random.int(50), world.random.int(50), world.random.int(50)];
  const run = async () => {
    const listed = await list(world, dest);
    const id = listed.find(({ toTso }) => toTso === model.toTso)?.id;
    if (id === undefined || !isIntact(model)) return;
    const child = world.pick(listed.filter(({ parentId }) => parentId !== null));
    const outcome = await world.attempt(async ({ env, work }) => {
      const { promise: begun, resolve: onProgress } = Promise.withResolvers<void>();
      const slowly = { id, onProgress, bytesPerSecondMax: 5000, transactions: 'leave' } as const;
      const restored = restoreBackup(env, dest, '/overlap', { ...slowly, ...work }).finally(
        onProgress,
      );
      const pruneAll = () => pruneBackups(env, dest, { chains: 1 }, work);
      const merge = async () =>
        child && mergeBackups(env, dest, [child.parentId!, child.id], work).catch(ignoreRefusal);
      const others = [pruneAll, merge, pruneAll].map(async (command, i) => {
        await begun;
        await env.timers.sleep(delaysMs[i]!);
        await command();
      });
      await together([restored, ...others]);
    }, true);
    await adoptNewStore(world, '/overlap', outcome.kind, [model.content], model.identity);
    world.stores.delete('/overlap');
    await world.machine.remove('/overlap');
    await noteRemovals(world, dest);
  };
  return {
    text: `restore ${model.toTso} while ${dest} is pruned and merged`,
    targets: [dest, '/overlap'],
    run,
  };
};

function ignoreRefusal(error: unknown) {
  if (!(error instanceof BackupException)) throw error;
}

/** Merges a backup with its parent, or deletes one. */
export const tidy: Draw = (world) => {
  const dest = pickFolder(world, 2);
  if (dest === undefined) return null;
  const toTso = world.pick(world.backups.get(dest)!.keys())!;
  const merges = world.random.chance(0.7);
  const run = async () => {
    const listed = await list(world, dest);
    const chosen = listed.find((one) => one.toTso === toTso);
    const parent = listed.find(({ id }) => id === chosen?.parentId);
    if (chosen === undefined || (merges && parent === undefined)) return;
    const goes = world.backups.get(dest)!.get(merges ? parent!.toTso : toTso)!;
    const outcome = await world.attempt<unknown>(
      ({ env, work }) =>
        merges
          ? mergeBackups(env, dest, [parent!.id, chosen.id], work)
          : deleteBackups(env, dest, [chosen.id], false),
      false,
    );
    const removed = await noteRemovals(world, dest);
    check(!merges || !goes.isHarmed || removed.length === 0, 'a damaged backup was merged');
    const mayGo = outcome.kind === 'refused' ? [] : [goes];
    check(
      removed.every((one) => mayGo.includes(one)),
      'a backup is gone that was not named',
    );
    if (outcome.kind !== 'done') return;
    // An interrupted merge leaves a state twice, and a deletion names one of the two.
    const twins = merges ? [] : listed.filter((one) => one.toTso === toTso && one !== chosen);
    const left = (await list(world, dest)).filter((one) => one.toTso === goes.toTso);
    const [is, should] = [left, twins].map((some) => some.map(({ id }) => id).join());
    check(is === should, `the named state is in the backups [${is}], not in [${should}]`);
  };
  const names = merges ? undefined : world.backups.get(dest)!.get(toTso);
  return {
    text: `${merges ? 'merge' : 'delete'} ${toTso} in ${dest}`,
    targets: [dest],
    names,
    run,
  };
};
