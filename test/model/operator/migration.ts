/** Push and pull, with a far server that other people write to, and that may be replaced. */
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { PULL_POSITION_PREFIX } from '../../../src/storage/manifest/index.ts';
import { cancelPush, pullTables, pushStore } from '../../../src/tools/migration/index.ts';
import { describe, differences, filtered, overlaid, readContent, type Content } from './content.ts';
import { FAR_DIR, type Process } from './machine.ts';
import { FAR_URL, serveFar } from './network.ts';
import { check, isPlain, TABLES, type Command, type Draw, type World } from './world.ts';

/** So slow that positions, which are saved every second, are saved within a copy. */
const BYTES_PER_SECOND = 200;

async function withFar<T>(process: Process, use: (options: object) => Promise<T>) {
  await using db = await process.open(FAR_DIR, false);
  await using far = await serveFar(process.env, db);
  return await use({ connection: far.link, bytesPerSecondMax: BYTES_PER_SECOND, ...process.work });
}

const observeFar = (world: World) =>
  world.machine.inspect(async (process) => readContent(await process.open(FAR_DIR, false)));

/** Returns the far tables with a delete marker, which is in use even if it leaves no row. */
const tablesWithMarkers = (world: World) =>
  world.machine.inspect(async (process) => {
    const db = await process.open(FAR_DIR, false);
    const names: string[] = [];
    for (const [name, { isEnabled }] of world.far.content) {
      const rows = isEnabled ? await db.table(name).scan({ raw: true }).toArray() : [];
      if (rows.some(({ cells }) => cells.some(({ type }) => type !== 'Put'))) names.push(name);
    }
    return names;
  });

/** Asserts that the far server's tables are as they were, but for `mayChange`; returns them all. */
async function expectFar(world: World, mayChange: (name: string) => boolean) {
  const found = await observeFar(world);
  const wrong = differences(world.far.content, found).filter(({ table }) => !mayChange(table));
  check(wrong.length === 0, `on the far server, ${describe(wrong)}`);
  return found;
}

/** Somebody else makes a table of this name on the far server, in place of any that is there. */
async function createForeign(world: World, name: string) {
  const values = ['r1', 'r5', 'theirs'].map((row) => [row, `v${world.next()}`] as const);
  const create = async (db: StoreConnection) => {
    if (await db.admin.tableExists(name)) {
      if (await db.admin.isEnabled(name)) await db.admin.disableTable(name);
      await db.admin.dropTable(name);
    }
    await db.admin.createTable({ name, families: ['f'] });
    for (const [row, value] of values) await db.table(name).put(row, { 'f:q': value });
    await db.close();
  };
  world.interruption = null;
  await world.attempt(async (process) => create(await process.open(FAR_DIR, false)), true);
  const cells = new Map(values.map(([row, value]) => [`${row} f`, value]));
  world.far.content.set(name, { families: ['f'], isEnabled: true, cells });
  world.far.owners.delete(name);
  for (const value of cells.values()) world.foreignValues.add(value);
}

/** Somebody else writes to a table that is being pushed, perhaps before a gap in the source's feed. */
export const intrude: Draw = (world) => {
  const [name, identity] = world.pick(world.far.owners) ?? [];
  const table = world.far.content.get(name ?? '');
  if (name === undefined || table?.isEnabled !== true) return null;
  const key =
    (world.random.chance(0.5) && world.pick(table.cells.keys())) || `theirs ${table.families[0]}`;
  const dir = world.pickStore((store) => store.identity === identity && store.damage === null);
  const durability = world.pick(['SKIP_WAL', 'FSYNC_WAL'] as const)!;
  const put = (db: StoreConnection, cell: string, value: string) => {
    const [row, family] = cell.split(' ') as [string, string];
    return db
      .table(name)
      .put(row, { [`${family}:q`]: value }, { durability })
      .then(() => db.admin.flush(name));
  };
  const run = async () => {
    const value = `v${world.next()}`;
    world.interruption = null;
    await world.attempt(async (process) => {
      await using db = await process.open(FAR_DIR);
      await put(db, key, value);
    }, false);
    world.far.content = await observeFar(world);
    world.foreignValues.add(value);
    // The source writes a value again, so its content stays what the model has.
    const cells = [...(world.stores.get(dir ?? '')?.content.get(name)?.cells ?? [])];
    const again = cells.find(([cell]) => cell === key) ?? cells[0];
    if (again !== undefined) await world.attemptOn(dir!, (db) => put(db, ...again), false);
  };
  const text = `others write ${key} to far table ${name}, and ${dir} writes with ${durability}`;
  return { text, targets: [FAR_DIR, dir ?? FAR_DIR], run };
};

const valuesOf = (content: Content) =>
  [...content.values()].flatMap(({ cells }) => [...cells.values()]);

/** Asserts that each of others' values which has left the far tables is in a snapshot. */
async function expectForeignKept(world: World, found: Content) {
  const left = valuesOf(found);
  const gone = valuesOf(world.far.content).filter(
    (value) => world.foreignValues.has(value) && !left.includes(value),
  );
  if (gone.length === 0) return;
  const kept = await world.machine.inspect(async (process) => {
    const db = await process.open(FAR_DIR);
    for (const { name } of await db.admin.listSnapshots()) await db.admin.cloneSnapshot(name, name);
    return valuesOf(await readContent(db));
  });
  for (const value of gone) check(kept.includes(value), `a push has lost another's value ${value}`);
  world.journal.count('kept in a snapshot');
}

export const othersWrite: Draw = (world) => {
  const name = world.pick(TABLES)!;
  const run = () => createForeign(world, name);
  return { text: `others create ${name} on the far server`, targets: [FAR_DIR], run };
};

export const replaceFar: Draw = (world) => {
  const names = TABLES.filter(() => world.random.chance(0.4));
  const run = async () => {
    await world.machine.remove(FAR_DIR);
    world.far = { content: new Map(), owners: new Map() };
    world.foreignValues.clear();
    for (const name of names) await createForeign(world, name);
  };
  return { text: `another server, with [${names.join()}], has the URL`, targets: [FAR_DIR], run };
};

export const push: Draw = (world) => {
  const dir = world.pickStore((store) => store.damage === null && store.content.size > 0);
  if (dir === undefined) return null;
  const { random } = world;
  const tables = random.chance(0.35) ? [world.pick(world.stores.get(dir)!.content.keys())!] : null;
  const options = { cutover: random.chance(0.4), replace: random.chance(0.15) };
  const run = async () => {
    const store = world.stores.get(dir);
    if (store?.damage !== null) return;
    const { far } = world;
    const names = tables ?? [...store.content.keys()];
    const isOwn = (name: string) => far.owners.get(name) === store.identity;
    // A pushed table is replaced before the push resumes, more often than chance would have it.
    const begun = store.push === null ? undefined : world.pick(names.filter(isOwn));
    if (begun !== undefined && random.chance(0.25)) await createForeign(world, begun);
    // A value that has left the far tables can return only as a store's own, after a pull.
    const standing = valuesOf(far.content);
    for (const value of world.foreignValues) {
      if (!standing.includes(value)) world.foreignValues.delete(value);
    }
    const isFree = (name: string) => (far.content.get(name)?.cells.size ?? 0) === 0;
    const mayTake = (name: string) => names.includes(name) && (isFree(name) || options.replace);
    const marked = options.replace ? [] : await tablesWithMarkers(world);
    const fits = names.every(
      (name) => store.content.has(name) && mayTake(name) && !marked.includes(name),
    );
    const outcome = await world.attemptOn(
      dir,
      (db, process) =>
        withFar(process, (link) =>
          pushStore(db, FAR_URL, { ...options, ...link, ...(tables === null ? {} : { tables }) }),
        ),
      isPlain(store) && names.length > 0 && fits,
    );
    await world.expectUnchanged(dir);
    const isFirstRefusal = outcome.kind === 'refused' && isPlain(store);
    const found = await expectFar(
      world,
      (name) => !isFirstRefusal && (isOwn(name) || mayTake(name)),
    );
    for (const name of found.keys()) {
      if (!isFirstRefusal && mayTake(name)) far.owners.set(name, store.identity);
    }
    await expectForeignKept(world, found);
    far.content = found;
    const cutOver = store.push?.cutOver ?? [];
    if (outcome.kind === 'done') {
      // After its cut-over, a table belongs to the writers of the cluster.
      const pushed = names.filter((name) => store.content.has(name));
      const isOpen = (name: string) => pushed.includes(name) && !cutOver.includes(name);
      const wrong = differences(filtered(store.content, isOpen), filtered(found, isOpen));
      const cells = wrong.filter(({ row, found }) => row !== null || found === undefined);
      check(cells.length === 0, `the push is done, but on the far server ${describe(cells)}`);
    }
    if (isFirstRefusal) return;
    const mayCutOver = options.cutover && outcome.kind !== 'refused';
    store.push = { cutOver: [...cutOver, ...(mayCutOver ? names : [])] };
  };
  const text = `push ${dir}, tables ${tables?.join() ?? 'all'} ${JSON.stringify(options)}`;
  return { text, targets: [dir, FAR_DIR], run };
};

export const cancel: Draw = (world) => {
  const dir = world.pickStore((store) => store.damage === null && store.push !== null);
  if (dir === undefined) return null;
  const run = async () => {
    const store = world.stores.get(dir);
    if (store?.damage !== null) return;
    if ((await world.attemptOn(dir, cancelPush, true)).kind === 'done') store.push = null;
    await world.expectUnchanged(dir);
  };
  return { text: `push --cancel ${dir}`, targets: [dir], run };
};

/** Whether a pull has saved a position after some rows, so that its repeat will skip them. */
const hasPulledRows = ({ engine: server }: StoreConnection) =>
  [...server.manifest.all('setting')].some(
    ({ name, value }) =>
      name.startsWith(PULL_POSITION_PREFIX) && /"start"|"passes":\[\]/.test(value),
  );

export const pull: Draw = (world) => {
  const dir = world.pickStore((store) => store.damage === null && store.push === null);
  if (dir === undefined || world.far.content.size === 0) return null;
  const tables = world.random.chance(0.3) ? [world.pick(world.far.content.keys())!] : null;
  return pulling(world, dir, { tables, replace: world.random.chance(0.8), isCutLate: false });
};

/** Kills a pull that has copied rows, and resumes it when the far table is another one. */
export const pullReplacedTable: Draw = (world) => {
  const dir = world.pickStore(isPlain);
  if (dir === undefined) return null;
  const name = world.pick(TABLES)!;
  const command = pulling(world, dir, { tables: [name], replace: true, isCutLate: true });
  const run = async () => {
    for (let runs = 0; runs < 2; runs++) {
      await createForeign(world, name);
      await command.run();
    }
    world.wasInterrupted = false;
  };
  return { ...command, text: `${command.text}, and resume it on another table`, run };
};

function pulling(
  world: World,
  dir: string,
  { tables, replace, isCutLate }: { tables: string[] | null; replace: boolean; isCutLate: boolean },
): Command {
  const run = async () => {
    const store = world.stores.get(dir);
    if (store?.damage !== null) return;
    const begun = world.pick([...store.unfinished].filter(([, origin]) => origin === 'pull'));
    // The far table is replaced before the pull resumes, more often than chance would have it.
    if (begun !== undefined && world.random.chance(0.5)) await createForeign(world, begun[0]);
    const [before, sinceMs] = [store.content, world.machine.nowMs];
    const names = tables ?? [...world.far.content.keys()];
    const source = filtered(world.far.content, (name) => names.includes(name));
    const isFree = (name: string) => (before.get(name)?.cells.size ?? 0) === 0;
    const fits = names.every(
      (name) => source.get(name)?.isEnabled && (replace || !before.has(name)),
    );
    const options = { replace, ...(tables === null ? {} : { tables }) };
    const opened = new Map<Process, StoreConnection>();
    if (isCutLate && replace) {
      world.interruption = 'kill';
      world.aim = (_, process) => opened.has(process) && hasPulledRows(opened.get(process)!);
    }
    const outcome = await world.attemptOn(
      dir,
      (db, process) => {
        opened.set(process, db);
        return withFar(process, (link) => pullTables(db, FAR_URL, { ...options, ...link }));
      },
      isPlain(store) && names.length > 0 && fits,
    );
    await expectFar(world, () => false);
    const mine = names.filter(
      (name) => replace || isFree(name) || store.unfinished.get(name) === 'pull',
    );
    // A push changes a table under a pull, which is no snapshot.
    const blurred = mine.filter((name) => !replace && world.far.owners.has(name) && !isFree(name));
    const pulled = filtered(source, (name) => mine.includes(name));
    const after = overlaid(before, pulled);
    check(outcome.kind !== 'done' || pulled.size === source.size, 'a pull took a table in use');
    const unsure = { done: blurred, refused: [], interrupted: mine }[outcome.kind];
    await world.expect(dir, [outcome.kind === 'done' ? after : before], unsure);
    world.noteWrites(store, sinceMs, [before, after]);
    if (outcome.kind === 'refused') return;
    for (const name of mine) {
      if (outcome.kind === 'done') store.unfinished.delete(name);
      else if (store.content.has(name)) store.unfinished.set(name, 'pull');
    }
    // The operator resumes, and does not begin anew.
    replace = false;
  };
  const text = `pull into ${dir}, tables ${tables?.join() ?? 'all'}, replace ${replace}`;
  return { text, targets: [dir, FAR_DIR], run };
}
