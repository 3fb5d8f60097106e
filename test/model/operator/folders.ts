/** What an operator does with cp and rm, what a disk does, and check and repair. */
import { VERSION_LOW_AT } from '../../../src/storage/wal/format.ts';
import { SEGMENT_HEADER_SIZE } from '../../../src/storage/wal/index.ts';
import { describe, differences, type Content, type Difference } from './content.ts';
import { BACKUP_FOLDERS, check, isPlain, STORES } from './world.ts';
import type { Command, Draw, Loss, Store, World } from './world.ts';

const MANIFEST_COPY = 'cellar-manifest.copy';

/** Copies a store's folder over another: to keep a way back, or to take it. */
export const copyFolder: Draw = (world) => {
  const from = world.pickStore();
  if (from === undefined) return null;
  const { identity } = world.stores.get(from)!;
  const others = STORES.filter((dir) => dir !== from);
  const twins = others.filter((dir) => world.stores.get(dir)?.identity === identity);
  const to = world.pick(twins.length > 0 ? twins : others)!;
  const run = async () => {
    await discard(world, to);
    await world.machine.copy(from, to);
    world.stores.set(to, structuredClone(world.stores.get(from)!));
  };
  return { text: `copy ${from} over ${to}`, targets: [to], run };
};

async function discard(world: World, dir: string) {
  await world.machine.remove(dir);
  world.stores.delete(dir);
  for (const path of world.foreignFiles) if (path.startsWith(dir)) world.foreignFiles.delete(path);
}

export const removeStore: Draw = (world) => {
  const dir = world.stores.size > 1 ? world.pickStore(() => true) : undefined;
  if (dir === undefined) return null;
  return { text: `remove ${dir}`, targets: [dir], run: () => discard(world, dir) };
};

export const leaveNote: Draw = (world) => {
  const dir = world.pickStore();
  if (dir === undefined) return null;
  const backups = BACKUP_FOLDERS.filter((dest) => world.backups.get(dest)!.size > 0);
  const folders = ['', '/data', '/data/default/a', '/wal', '/manifest'].map((sub) => dir + sub);
  const path = `${world.pick([...folders, ...backups])!}/notes-${world.next()}.txt`;
  const run = async () => {
    await world.machine.write(path, Buffer.from('not a file of Cellar'));
    world.foreignFiles.add(path);
  };
  return { text: `somebody writes ${path}`, targets: [`/${path.split('/')[1]}`], run };
};

const HARMS = [
  'remove a store file',
  'flip a byte of a store file',
  'cut a store file',
  'a sector of a store file cannot be read',
  'a sector of the WAL cannot be read',
  'a sector of the manifest cannot be read',
  'data/ is not mounted',
  'flip a byte of the WAL',
  'remove a WAL segment',
  'remove the manifest',
  'remove the manifest and its copy',
  'remove the manifest and its copy',
] as const;

/** Files of undecided transactions are not repaired. */
const pickRepairable = (world: World) =>
  world.pickStore((store) => store.damage === null && !store.mayHavePending);

export const damage: Draw = (world) => {
  const dir = pickRepairable(world);
  return dir === undefined ? null : harming(world, dir, world.pick(HARMS)!);
};

function harming(world: World, dir: string, harm: (typeof HARMS)[number]): Command {
  const run = async () => {
    const { machine, random } = world;
    const store = world.stores.get(dir)!;
    const files = [...(await machine.files(dir)).keys()].filter((path) => !path.endsWith('.txt'));
    const below = (folder: string) => files.filter((path) => path.startsWith(`${dir}/${folder}`));
    // The files of the transaction status table are not repaired either.
    const storeFiles = below('data/').filter((path) => !path.includes('/hbase/'));
    const one = (paths: string[]) => (paths.length === 0 ? [] : [world.pick(paths)!]);
    let paths = one(storeFiles);
    if (harm.startsWith('data/')) paths = storeFiles;
    // Only a close records where the WAL ends: after a kill, a lost tail cannot be noticed.
    else if (harm.includes('WAL')) paths = store.isClosed ? one(below('wal/')) : [];
    else if (harm.endsWith('its copy')) paths = [...below('manifest/'), ...below(MANIFEST_COPY)];
    else if (harm.endsWith('manifest')) paths = below('manifest/');
    else if (harm.includes('manifest')) paths = one(below('manifest/'));
    // A folder with nothing else in it is no store any more, and a repair says so.
    if (paths.length === 0 || below('data/').length + below('wal/').length === 0) return;
    world.journal.note(() => `  ${paths.join(' ')}`);
    const originals = new Map(paths.map((path) => [path, machine.read(path)]));
    store.damage = { originals, losses: [], isTouched: false };
    for (const [path, original] of originals) {
      const used = Math.max(
        1,
        original.findLastIndex((byte) => byte !== 0),
      );
      const drawn = random.int(used);
      // A segment's header is too small a part of its file to be hit by chance.
      const at = harm.includes('WAL') && drawn % 2 === 0 ? drawn % SEGMENT_HEADER_SIZE : drawn;
      if (harm.startsWith('flip')) await machine.write(path, original.with(at, original[at]! ^ 4));
      else if (harm.startsWith('cut')) await machine.write(path, original.subarray(0, at));
      else if (harm.endsWith('read')) await machine.breakSector(path, at);
      else await machine.remove(path);
      if (harm === 'flip a byte of the WAL' && at === VERSION_LOW_AT) {
        // These are the very bytes of a newer release, which no repair may touch.
        const refusal = await findDamage(world, dir, '--repair');
        check(/LogVersionException/.test(`${refusal}`), `a repair of a newer WAL: ${refusal}`);
        await machine.write(path, original);
        store.damage = null;
      }
    }
    await world.expectUnchanged(dir);
  };
  return { text: `damage ${dir}: ${harm}`, targets: [dir], run };
}

const checkArguments = (dir: string, ...flags: string[]) => [
  'check',
  '--json',
  '--data',
  dir,
  ...flags,
];

/** Returns what `check` finds wrong; null if nothing. */
const findDamage = (world: World, dir: string, ...flags: string[]) =>
  world.machine.inspect((process) =>
    process.cli(checkArguments(dir, ...flags), []).then(
      () => null,
      (error: Error) => error.message,
    ),
  );

/** A check or the dry run of a repair, neither of which may write. */
export const lookAt: Draw = (world) => {
  const dir = world.pickStore(() => true);
  if (dir === undefined) return null;
  const argv = checkArguments(dir, ...(world.random.chance(0.5) ? ['--repair', '--dry-run'] : []));
  const run = async () => {
    await world.attempt((process) => process.cli(argv, []), world.stores.get(dir)?.damage === null);
  };
  return { text: argv.join(' '), targets: [], run };
};

/** Runs `check --repair`, and returns how it ended and the losses that it printed. */
async function runRepair(world: World, dir: string) {
  let printed: string[] = [];
  const argv = checkArguments(dir, '--repair');
  const { kind } = await world.attempt((process) => process.cli(argv, (printed = [])), true);
  for (const line of printed) world.journal.note(() => `  ${line}`);
  const losses = printed.map((line) => JSON.parse(line)).filter(({ lost }) => lost === true);
  return { kind, losses: losses as Loss[] };
}

/** Whether a reported loss accounts for a difference from the model. */
function accountsFor(store: Store, loss: Loss, { table, row, family, expected }: Difference) {
  // Without its catalog, a store can get back what was dropped or truncated, and empty tables
  // and families are gone. A table that may lack rows must be named.
  if (loss.kind === 'catalog' && (row === null || expected === undefined)) return true;
  if (row === null || (loss.table ?? table) !== table) return false;
  if (loss.kind === 'commits') {
    return store.writes.some(
      ({ firstTso, lastTso, rows }) =>
        rows.has(`${table} ${row}`) &&
        firstTso <= BigInt(loss.lastTso ?? firstTso) &&
        lastTso >= BigInt(loss.firstTso ?? lastTso),
    );
  }
  const { startRow: start, stopRow: stop } = loss;
  const isInRange = row >= start && (stop === '' || row < stop);
  return loss.kind === 'rows' && (loss.family ?? family) === family && isInRange;
}

/** A repair has moved logged cells to `table`, so a later loss of their commits shows there. */
function followRows(store: Store, table: string, cells: readonly string[]) {
  for (const row of cells.map((key) => key.split(' ')[0]!)) {
    for (const { rows } of store.writes) {
      if ([...rows].some((written) => written.endsWith(` ${row}`))) rows.add(`${table} ${row}`);
    }
  }
}

/** Returns the values of all versions in all tables, hidden or not. Each write has its own. */
const storedValues = (world: World, dir: string) =>
  world.machine.inspect(async (process) => {
    const db = await process.open(dir);
    const values = new Set<string>();
    for (const name of await db.admin.listTables()) {
      if (!(await db.admin.describeTable(name)).enabled) await db.admin.enableTable(name);
      for await (const { cells } of db.table(name).scan({ raw: true, versions: 1000 })) {
        for (const { value } of cells) values.add(Buffer.from(value).toString());
      }
    }
    return values;
  });

/** Runs a repair and, once one is done, holds the store against the losses that were reported. */
async function repairStore(world: World, dir: string) {
  const store = world.stores.get(dir)!;
  const { damage } = store;
  const wasWhole = damage?.isTouched === false && (await findDamage(world, dir)) === null;
  const { kind, losses } = await runRepair(world, dir);
  store.isClosed = false;
  if (damage === null) {
    check(losses.length === 0, `the repair of a whole store lost ${JSON.stringify(losses)}`);
    return world.expectUnchanged(dir);
  }
  damage.isTouched = true;
  damage.losses.push(...losses);
  store.isRepaired = true;
  if (kind !== 'done') return;
  const left = await findDamage(world, dir);
  check(left === null, `after a repair, ${left}`);
  const found = await world.observe(dir);
  // Logged cells whose table cannot be named are in a table of their own.
  const recovered = [...found].filter(([name]) => name.startsWith('recovered_'));
  const saved = new Set(recovered.flatMap(([, { cells }]) => [...cells.values()]));
  // A later repair may be able to name their table, where newer versions then hide them.
  const hadRecovered = [...store.content.keys()].some((name) => name.startsWith('recovered_'));
  const stored = hadRecovered ? await storedValues(world, dir) : new Set<string>();
  const isKept = ({ table, expected }: Difference) =>
    saved.has(expected!) || (table.startsWith('recovered_') && stored.has(expected!));
  const unreported = differences(store.content, found).filter(
    (one) =>
      wasWhole || !(isKept(one) || damage.losses.some((loss) => accountsFor(store, loss, one))),
  );
  for (const [name, { families }] of found) {
    const isOwn = families.every((family) => family === 'f' || family === 'g');
    check(isOwn, `after the repair of ${dir}, ${name} has the families ${families.join()}`);
  }
  check(unreported.length === 0, `after the repair of ${dir}, ${describe(unreported)}`);
  for (const [name, { cells }] of recovered) followRows(store, name, [...cells.keys()]);
  const reset = { points: [], pins: [], damage: null };
  Object.assign(store, { ...reset, content: found, mayHavePending: true });
  if (damage.losses.length === 0) return;
  // A pull may still be resumed, and must then end with all the rows.
  const originOf = (name: string) => (store.unfinished.get(name) === 'pull' ? 'pull' : 'repair');
  store.unfinished = new Map([...found.keys()].map((name) => [name, originOf(name)]));
}

export const repair: Draw = (world) => {
  const damaged = world.pickStore((store) => store.damage !== null);
  const dir = damaged ?? world.pickStore(({ isClosed }) => !isClosed || world.random.chance(0.3));
  if (dir === undefined) return null;
  const removesCopy = damaged === undefined && world.random.chance(0.7);
  const run = async () => {
    if (!world.stores.has(dir)) return;
    // The copy of the manifest may be deleted, so that is no damage.
    const isWhole = world.stores.get(dir)!.damage === null;
    if (removesCopy && isWhole) await world.machine.remove(`${dir}/${MANIFEST_COPY}`);
    await repairStore(world, dir);
  };
  return { text: `repair ${dir}`, targets: [dir], run };
};

/**
 * Kills a repair when its new manifest is in place and its losses are not printed yet. Only its
 * saved report still knows them then.
 */
export const cutRepairShort: Draw = (world) => {
  const dir = pickRepairable(world);
  if (dir === undefined) return null;
  const harm = harming(world, dir, 'remove a store file');
  const run = async () => {
    const store = world.stores.get(dir);
    if (store === undefined) return;
    if (store.damage === null && !store.mayHavePending) await harm.run();
    if (store.damage?.isTouched === false) {
      world.interruption = 'kill';
      world.aim = ({ kind, path }) =>
        kind === 'write' && path.startsWith(`${dir}/${MANIFEST_COPY}`);
      await repairStore(world, dir);
    }
    world.interruption = null;
    if (store.damage !== null) await repairStore(world, dir);
    world.wasInterrupted = false;
  };
  return { text: `${harm.text}, and repair it twice`, targets: [dir], run };
};

/** Kills a flush between its file and its record, and repairs the store, which is whole. */
export const repairAfterKilledFlush: Draw = (world) => {
  const isFit = (store: Store) => isPlain(store) && store.unfinished.size === 0;
  const dir = world.pickStore((store) => isFit(store) && store.content.size > 0);
  if (dir === undefined) return null;
  const run = async () => {
    const store = world.stores.get(dir)!;
    const [before, after] = [store.content, structuredClone(store.content)];
    const [table, { families, cells }] = world.pick(after)!;
    const [value, sinceMs] = [`v${world.next()}`, world.machine.nowMs];
    cells.set(`r0 ${families[0]}`, value);
    world.interruption = 'kill';
    world.aim = ({ kind, path }, { progress }) =>
      progress > 0 && kind === 'write' && path.startsWith(`${dir}/manifest/`);
    const { progress } = await world.attempt(async (process) => {
      const db = await process.open(dir);
      const put = () => db.table(table).put('r0', { [`${families[0]}:q`]: value });
      // A whole flush comes first, so that CURRENT does not vouch for the end of the manifest.
      await put();
      await db.admin.flush(table);
      await put();
      process.progress++;
      await db.admin.flush(table);
    }, false);
    world.wasInterrupted = false;
    await world.expect(dir, [progress > 0 ? after : before]);
    world.noteWrites(store, sinceMs, [before, after]);
    await world.machine.remove(`${dir}/${MANIFEST_COPY}`);
    await repairStore(world, dir);
  };
  return { text: `kill a flush of ${dir}, and repair it`, targets: [dir], run };
};

/** The files come back intact: before a repair, or right after one has given them up. */
export const returnFiles: Draw = (world) => {
  const dir = world.pickStore((store) => store.damage?.isTouched === false);
  if (dir === undefined) return null;
  const store = world.stores.get(dir)!;
  const { originals } = store.damage!;
  const paths = [...originals.keys()];
  const isLate = paths.every((path) => path.includes('/data/')) && world.random.chance(0.7);
  const run = async () => {
    if (world.stores.get(dir) !== store || store.damage?.isTouched !== false) return;
    const whole: Content = store.content;
    const present = await world.machine.files(dir);
    // A store that was open since may have gone on without the file.
    if (!isLate && (await findDamage(world, dir)) === null) return;
    if (isLate && paths.some((path) => present.has(path))) return;
    world.interruption = null;
    if (isLate) await repairStore(world, dir);
    for (const [path, bytes] of originals) await world.machine.write(path, bytes);
    if (isLate) await runRepair(world, dir);
    store.damage = null;
    await world.expect(dir, [whole]);
  };
  return {
    text: `return the files of ${dir}${isLate ? ' after a repair' : ''}`,
    targets: [dir],
    run,
  };
};
