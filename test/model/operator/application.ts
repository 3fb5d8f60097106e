/** The application's own work on a store: writes, schema changes, clones, transactions, pins. */
import type { StoreConnection } from '../../../src/embedded/index.ts';
import type { Content } from './content.ts';
import type { Process } from './machine.ts';
import { check, isPlain, STORES, TABLES, type Draw, type Store, type World } from './world.ts';

const ROWS = Array.from({ length: 8 }, (_, i) => `r${i}`);
const YEAR_MS = 365 * 86_400_000;
const WEEK_MS = 7 * 86_400_000;

/** One commit, or work that changes no content. */
interface Step {
  readonly text: string;
  act(db: StoreConnection, process: Process): Promise<unknown>;
  /** The content afterwards. */
  readonly content: Content;
}

/** Builds the steps of one run of the application, and the content after each. */
class Script {
  readonly steps: Step[] = [];
  readonly pins: string[] = [];
  /** Tables that are dropped, or emptied, on the way. */
  readonly replaced: string[] = [];
  readonly #world: World;
  readonly #store: Store;
  #content: Content;

  constructor(world: World, store: Store) {
    this.#world = world;
    this.#store = store;
    this.#content = store.content;
    this.#add('decide transactions', async (db) => {
      for (const state of ['OPEN', 'PREPARED'] as const) {
        const pending = await db.transactions.list({ state });
        for (const { label } of pending) await db.transactions.rollback({ label });
      }
    });
    // A backup or a fork of a store that has cut over has READONLY tables, but not its push.
    if (store.push === null) {
      this.#add('allow writes', async ({ admin }) => {
        for (const name of await admin.listTables()) {
          const { attributes } = await admin.describeTable(name);
          if (attributes['READONLY'] === 'true') await admin.alterTable({ name, READONLY: false });
        }
      });
    }
    for (const [name, { isEnabled }] of store.content) if (!isEnabled) this.#enable(name, true);
  }

  #add(text: string, act: Step['act'], change: (content: Content) => unknown = () => null) {
    this.#content = structuredClone(this.#content);
    change(this.#content);
    this.steps.push({ text, act, content: this.#content });
  }

  draw() {
    const world = this.#world;
    const name = world.pick(TABLES)!;
    if (!this.#content.has(name)) {
      const source = world.pick(TABLES.filter((one) => this.#content.has(one)));
      if (source !== undefined && world.random.chance(0.3)) return this.#clone(source, name);
      this.#create(name);
      return this.#put(name);
    }
    // A row written into an incomplete copy would be in neither side's model.
    if (this.#store.unfinished.has(name) && !this.replaced.includes(name)) {
      this.#drop(name);
      this.#create(name);
      return this.#put(name);
    }
    const choices = [
      ...Array.from({ length: 5 }, () => () => this.#put(name)),
      () => this.#delete(name),
      () => this.#delete(name),
      () => this.#transaction(name),
      () => this.#transaction(name),
      () => this.#add('flush', (db) => db.admin.flush()),
      () => this.#add('flush', (db) => db.admin.flush()),
      () => this.#add(`compact ${name}`, (db) => db.admin.compact(name, { major: true })),
      () => this.#changeFamily(name),
      () => this.#truncate(name),
      () => this.#drop(name),
      () => this.#pin(),
      () => this.#leap(),
    ];
    world.pick(choices)!();
  }

  #create(name: string) {
    const families = this.#world.random.chance(0.5) ? ['f'] : ['f', 'g'];
    const splits = this.#world.random.chance(0.3) ? { SPLITS: ['r4'] } : {};
    this.#add(
      `create ${name}`,
      (db) => db.admin.createTable({ name, families, ...splits }),
      (content) =>
        content.set(name, { families: [...families], isEnabled: true, cells: new Map() }),
    );
  }

  #drawCells(name: string, rows: readonly string[]) {
    const { families } = this.#content.get(name)!;
    const cells = rows.map((row) => ({
      row,
      family: this.#world.pick(families)!,
      value: `v${this.#world.next()}`,
    }));
    const change = (content: Content) =>
      cells.forEach((one) => content.get(name)!.cells.set(`${one.row} ${one.family}`, one.value));
    const puts = cells.map(({ row, family, value }) => ({
      put: row,
      values: { [`${family}:q`]: value },
    }));
    return { puts, change };
  }

  #put(name: string) {
    const { puts, change } = this.#drawCells(name, [this.#world.pick(ROWS)!]);
    const { put: row, values } = puts[0]!;
    this.#add(`put ${name} ${row}`, (db) => db.table(name).put(row, values), change);
  }

  #delete(name: string) {
    const row = this.#world.pick(ROWS)!;
    this.#add(
      `delete ${name} ${row}`,
      (db) => db.table(name).delete(row),
      (content) => ['f', 'g'].map((family) => content.get(name)!.cells.delete(`${row} ${family}`)),
    );
  }

  #transaction(name: string) {
    const { puts, change } = this.#drawCells(name, ROWS.slice(this.#world.random.int(3)));
    const label = `load-${this.#world.next()}`;
    const act = async (db: StoreConnection) => {
      const transaction = db.transaction({ label });
      await transaction.begin();
      await transaction.load(puts.map((put) => ({ table: name, ...put })));
      await transaction.prepare();
      await transaction.commit();
    };
    this.#add(`transaction on ${name}`, act, change);
  }

  #changeFamily(name: string) {
    // A repair that has lost the catalog may leave a table with g alone.
    const lacking = ['g', 'f'].find((one) => !this.#content.get(name)!.families.includes(one));
    if (lacking !== undefined) {
      const change = (content: Content) => content.get(name)!.families.push(lacking);
      return this.#add(`add ${name} ${lacking}`, (db) => db.admin.addFamily(name, lacking), change);
    }
    this.#add(
      `drop ${name} g`,
      (db) => db.admin.dropFamily(name, 'g'),
      (content) => {
        content.get(name)!.families = ['f'];
        for (const row of ROWS) content.get(name)!.cells.delete(`${row} g`);
      },
    );
  }

  #enable(name: string, isEnabled: boolean) {
    const act = async ({ admin }: StoreConnection) => {
      if ((await admin.isEnabled(name)) === isEnabled) return;
      await (isEnabled ? admin.enableTable(name) : admin.disableTable(name));
    };
    const text = `${isEnabled ? 'enable' : 'disable'} ${name}`;
    this.#add(text, act, (content) => (content.get(name)!.isEnabled = isEnabled));
  }

  /** HBase's clients and its shell disable the table first. */
  #truncate(name: string) {
    if (this.#world.random.chance(0.6)) this.#enable(name, false);
    const change = (content: Content) => content.get(name)!.cells.clear();
    this.#add(`truncate ${name}`, (db) => db.admin.truncateTable(name), change);
    this.#enable(name, true);
  }

  #drop(name: string) {
    this.replaced.push(name);
    this.#enable(name, false);
    const change = (content: Content) => content.delete(name);
    this.#add(`drop ${name}`, (db) => db.admin.dropTable(name), change);
  }

  #clone(source: string, name: string) {
    const snapshot = `snapshot-${this.#world.next()}`;
    this.#add(`snapshot ${source}`, (db) => db.admin.snapshot(snapshot, source));
    this.#add(
      `clone ${source} as ${name}`,
      (db) => db.admin.cloneSnapshot(snapshot, name),
      (content) => content.set(name, structuredClone(content.get(source)!)),
    );
    if (this.#world.random.chance(0.5)) {
      this.#add('delete the snapshot', (db) => db.admin.deleteSnapshot(snapshot));
    }
  }

  #pin() {
    const name = `pin-${this.#world.next()}`;
    this.pins.push(name);
    this.#add(`pin ${name}`, (db) => db.snapshot({ name, leaseMs: WEEK_MS }));
  }

  /** For a minute the clock is a year ahead, and the store does its background work. Pins last. */
  #leap() {
    const pins = [...this.#store.pins, ...this.pins];
    this.#add('the clock leaps', async (db, { env }) => {
      env.clock.step(YEAR_MS);
      await db.admin.flush();
      await env.timers.sleep(62_000);
      for (const name of pins) await db.openSnapshot(name);
      env.clock.step(-YEAR_MS);
    });
  }
}

/** Runs the application for a few steps, and closes the store or is killed. */
export const work: Draw = (world) => {
  const dir = world.pickStore();
  if (dir === undefined) return null;
  const run = async () => {
    const store = world.stores.get(dir);
    if (store?.damage !== null) return;
    const script = new Script(world, store);
    for (let left = 2 + world.random.int(6); left > 0; left--) script.draw();
    const { steps } = script;
    world.journal.note(() => `  ${steps.map(({ text }) => text).join(', ')}`);
    const closes = world.random.chance(0.75);
    const sinceMs = world.machine.nowMs;
    let points: Store['points'] = [];
    const outcome = await world.attempt(async (process) => {
      points = [];
      const db = await process.open(dir);
      for (const step of steps) {
        await step.act(db, process);
        points.push({ tso: await db.tso(), content: step.content });
        process.progress++;
      }
      if (closes) await db.close();
    }, store.push === null);
    const states = [store.content, ...steps.map(({ content }) => content)];
    // The step that was under way may have happened, unless it was refused.
    const last = outcome.progress + (outcome.kind === 'interrupted' ? 1 : 0);
    if (outcome.kind === 'done') store.pins.push(...script.pins);
    await world.expect(dir, states.slice(outcome.progress, last + 1));
    world.noteWrites(store, sinceMs, states);
    store.points.push(...points.slice(0, outcome.progress));
    world.noteFailedFlush(dir);
    store.mayHavePending = outcome.kind !== 'done';
    store.isClosed = outcome.kind === 'done' && closes;
    for (const name of script.replaced) {
      const droppedAt = steps.findIndex(({ text }) => text === `drop ${name}`);
      const isGone = droppedAt < outcome.progress || !store.content.has(name);
      if (isGone) store.unfinished.delete(name);
    }
  };
  return { text: `work on ${dir}`, targets: [dir], run };
};

/** The shell's truncate takes several steps, and a job has left a prepared transaction in its way. */
export const truncateInShell: Draw = (world) => {
  const dir = world.pickStore((store) => isPlain(store) && store.content.size > 0);
  if (dir === undefined) return null;
  const run = async () => {
    const store = world.stores.get(dir)!;
    const table = world.pick(store.content.keys())!;
    const label = `left-${world.next()}`;
    world.interruption = null;
    store.mayHavePending = true;
    const prepare = async (db: StoreConnection) => {
      const [family] = store.content.get(table)!.families;
      const transaction = db.transaction({ label });
      await transaction.begin();
      await transaction.load([{ table, put: 'r0', values: { [`${family}:q`]: label } }]);
      await transaction.prepare();
    };
    if ((await world.attemptOn(dir, prepare, false)).kind !== 'done') return;
    const shell = ['shell', '--data', dir];
    await world.attempt((process) => process.cli(shell, [], `truncate '${table}'\n`), false);
    await world.expectUnchanged(dir);
  };
  return { text: `truncate a table of ${dir} in the shell`, targets: [dir], run };
};

export const createStore: Draw = (world) => {
  const dir = world.pick(STORES.filter((one) => !world.stores.has(one)));
  if (dir === undefined) return null;
  const run = async () => {
    if (world.stores.has(dir)) return;
    const create = async (process: Process) => (await process.open(dir, false)).close();
    for (const building of [`${dir}/.restoring`, `${dir}.restoring`]) {
      const marker = `${building}/.cellar-unfinished`;
      const isUnfinished = await world.machine.inspect(async ({ env: { fs } }) => {
        if ((await fs.stat(marker)) !== null) return true;
        if (building !== `${dir}/.restoring` || !(await fs.stat(building))?.isDirectory)
          return false;
        return (await fs.list(building)).length === 0;
      });
      if (!isUnfinished) continue;
      const { kind } = await world.attempt(create, false);
      check(kind !== 'done', 'an empty store takes the place of an interrupted restore');
      await world.machine.remove(building);
    }
    if ((await world.attempt(create, true)).kind !== 'done') {
      check((await world.attempt(create, true)).kind === 'done', 'a store was not created');
    }
    world.newStore(dir, new Map());
  };
  return { text: `create ${dir}`, targets: [dir], run };
};
