/** The model of everything that the operator has, and the assertions that all commands share. */
import { seeded, type SeededRandom } from '../../../src/io/index.ts';
import type { Journal } from '../sim/journal.ts';
import { describe, differences, readContent, type Content } from './content.ts';
import { Machine, type Aim, type Interruption, type Outcome, type Process } from './machine.ts';

export const TABLES = ['a', 'b', 'c'];
export const STORES = ['/s0', '/s1', '/s2'];
export const BACKUP_FOLDERS = ['/b0', '/b1'];

export class OperatorFailure extends Error {
  override readonly name = 'OperatorFailure';
}

export function check(holds: boolean, what: string): asserts holds {
  if (!holds) throw new OperatorFailure(what);
}

/** A store's folder. A copy of the folder is a copy of this. */
export interface Store {
  readonly identity: number;
  /** The identity of the store that it was restored or forked from. */
  origin: number | null;
  content: Content;
  /** States since the store began, for restores to a point in time. */
  points: { tso: bigint; content: Content; mayLackHistory?: boolean }[];
  /** When each `table row` was written, to judge the report of a repair. */
  writes: { firstTso: bigint; lastTso: bigint; rows: Set<string> }[];
  /** The names of pins whose leases outlast the run. */
  pins: string[];
  /** The backups that this copy took, by their `order`. */
  backups: number[];
  /** Whether it was repaired after its last backup. */
  isRepaired: boolean;
  /** Tables that an interrupted command left incomplete, and what they are a copy of. */
  unfinished: Map<string, string>;
  /** Whether a transaction may be undecided. */
  mayHavePending: boolean;
  /** Whether a push may have begun, and the tables that it may have cut over. */
  push: { cutOver: string[] } | null;
  /** Whether the last process closed it, so that the end of its WAL is recorded. */
  isClosed: boolean;
  damage: Damage | null;
}

/** As `check --repair --json` prints it. */
export interface Loss {
  readonly kind: 'rows' | 'snapshot' | 'history' | 'commits' | 'catalog';
  readonly table: string | null;
  readonly family: string | null;
  readonly startRow: string;
  readonly stopRow: string;
  readonly firstTso: string | null;
  readonly lastTso: string | null;
}

export interface Damage {
  /** The bytes of the files as they were. */
  readonly originals: Map<string, Uint8Array>;
  /** What repairs have reported so far. */
  readonly losses: Loss[];
  /** Whether a repair has begun to act. */
  isTouched: boolean;
}

export interface BackupModel {
  readonly origin: Store['origin'];
  /** Grows with the time at which the backup was taken. */
  readonly order: number;
  readonly identity: number;
  /** Where the store was. */
  readonly dir: string;
  /** Null: all. */
  readonly tables: readonly string[] | null;
  readonly content: Content;
  readonly points: Store['points'];
  readonly toTso: bigint;
  /** The backup that it continues, even if a merge has joined the two since. */
  readonly parent: BackupModel | undefined;
  /** Whether one of its own files was harmed. */
  isHarmed: boolean;
  readonly isStandalone: boolean;
  readonly mayHavePending: boolean;
}

/**
 * One command with its arguments. It can be given again later, so it takes what it expects from
 * the model when it runs, and does nothing if it no longer applies.
 */
export interface Command {
  readonly text: string;
  /** The folders that it may change. */
  readonly targets: readonly string[];
  /** The backup that it names for deletion or harm, which may cost the states that need it. */
  readonly names?: BackupModel | undefined;
  run(): Promise<void>;
}

/** Draws a command; null if there is nothing to give it to. */
export type Draw = (world: World) => Command | null;

export class World {
  readonly random: SeededRandom;
  readonly machine: Machine;
  readonly journal: Journal;
  readonly stores = new Map<string, Store>();
  /** By folder, then by the TSO at which a backup ends, which a merge keeps. */
  readonly backups = new Map(BACKUP_FOLDERS.map((dir) => [dir, new Map<bigint, BackupModel>()]));
  readonly exports = new Map<string, { id: number; content: Content }>();
  /** The far server's tables. An owner is the identity of the store that pushed one. */
  far: { content: Content; owners: Map<string, number> } = {
    content: new Map(),
    owners: new Map(),
  };
  /** The values that other people have written to the far server. */
  readonly foreignValues = new Set<string>();
  /** Files of other people within the operator's folders. */
  readonly foreignFiles = new Set<string>();
  /** What strikes the next process. */
  interruption: Interruption | null = null;
  /** Where it strikes; null for anywhere. */
  aim: Aim | null = null;
  wasInterrupted = false;
  routine: { dir: string; dest: string; tables?: string[] } | null = null;
  #lastNumber = 0;

  constructor(seed: number, journal: Journal) {
    this.random = seeded(seed);
    this.machine = new Machine(seed, this.random.fork());
    this.journal = journal;
  }

  /** Returns a number that nothing else in the run has. */
  next() {
    return ++this.#lastNumber;
  }

  pick<T>(items: Iterable<T>): T | undefined {
    const list = [...items];
    return list.length === 0 ? undefined : list[this.random.int(list.length)];
  }

  /** Returns the folder of a store that `accepts` takes; by default an undamaged one. */
  pickStore(accepts = (store: Store) => store.damage === null) {
    return this.pick([...this.stores].filter(([, store]) => accepts(store)).map(([dir]) => dir));
  }

  newStore(dir: string, content: Content) {
    const store: Store = {
      identity: this.next(),
      origin: null,
      content,
      points: [],
      writes: [],
      pins: [],
      backups: [],
      isRepaired: false,
      unfinished: new Map(),
      mayHavePending: false,
      push: null,
      isClosed: true,
      damage: null,
    };
    this.stores.set(dir, store);
    return store;
  }

  /** Runs a process under the pending interruption. A refusal is a failure if `mustSucceed`. */
  async attempt<T>(command: (process: Process) => Promise<T>, mustSucceed: boolean) {
    const { interruption, aim } = this;
    this.interruption = this.aim = null;
    const outcome = await this.machine.run(command, interruption, aim);
    const why = outcome.kind === 'done' ? '' : (outcome.error?.message ?? '');
    const how = outcome.kind === 'interrupted' ? ` by ${interruption}` : '';
    this.journal.answer(() => `  ${outcome.kind}${how} ${why}`);
    this.journal.count(outcome.kind);
    for (const dir of this.stores.keys()) this.noteFailedFlush(dir);
    this.wasInterrupted ||= outcome.kind === 'interrupted';
    if (mustSucceed && outcome.kind === 'refused') {
      throw new OperatorFailure(`refused without a reason: ${why}`, { cause: outcome.error });
    }
    return outcome;
  }

  /** A drop goes on without history if its flush fails. A restore may then refuse earlier points. */
  noteFailedFlush(dir: string) {
    if (!this.machine.failedPath.startsWith(`${dir}/data/`)) return;
    for (const point of this.stores.get(dir)!.points) point.mayLackHistory = true;
  }

  /** As `attempt`, for a process that opens the store in `dir` and closes it. */
  async attemptOn<T>(
    dir: string,
    command: (db: Awaited<ReturnType<Process['open']>>, process: Process) => Promise<T>,
    mustSucceed: boolean,
  ): Promise<Outcome<T>> {
    const outcome = await this.attempt(async (process) => {
      const db = await process.open(dir);
      try {
        return await command(db, process);
      } finally {
        await db.close();
      }
    }, mustSucceed);
    this.stores.get(dir)!.isClosed = outcome.kind === 'done';
    return outcome;
  }

  /** Returns what the store in `dir` answers. Throws what its open or a read throws. */
  observe(dir: string, pins: readonly string[] = []) {
    return this.machine.inspect(async (process) => {
      const db = await process.open(dir);
      for (const name of pins) await db.openSnapshot(name);
      return readContent(db);
    });
  }

  /**
   * Asserts that the store holds one of `allowed`, apart from the tables `unsure`, and takes what it
   * holds into the model. A damaged store may refuse to answer instead.
   */
  async expect(dir: string, allowed: readonly Content[], unsure: readonly string[] = []) {
    const store = this.stores.get(dir)!;
    const found = await this.observe(dir, store.damage === null ? store.pins : []).catch(
      (error: Error) => {
        if (store.damage !== null) return null;
        throw new OperatorFailure(`${dir} cannot be read: ${error.message}`, { cause: error });
      },
    );
    if (found === null) return;
    const lists = allowed.map((one) =>
      differences(one, found).filter(({ table }) => !unsure.includes(table)),
    );
    check(
      lists.some((list) => list.length === 0),
      `in ${dir}, ${describe(lists.at(-1)!)}`,
    );
    store.content = found;
  }

  /** Asserts that the store holds what it held. */
  async expectUnchanged(dir: string) {
    const store = this.stores.get(dir)!;
    // An interrupted repair has made some of its changes, and the next one answers for them.
    if (store.damage?.isTouched === true) return;
    const before = store.content;
    await this.expect(dir, [before]);
    for (const [name, { isEnabled }] of before) {
      check(store.content.get(name)!.isEnabled === isEnabled, `${dir} enabled or disabled ${name}`);
    }
  }

  /** Notes that rows which differ between `states` were written since `sinceMs`. */
  noteWrites(store: Store, sinceMs: number, states: readonly Content[]) {
    const changes = states.slice(1).flatMap((state, i) => differences(states[i]!, state));
    store.writes.push({
      firstTso: BigInt(sinceMs) << 18n,
      lastTso: BigInt(this.machine.nowMs) << 18n,
      rows: new Set(changes.map(({ table, row }) => `${table} ${row}`)),
    });
  }
}

/** Whether nothing about a store gives a command a reason to refuse it. */
export const isPlain = (store: Store) =>
  store.damage === null &&
  !store.mayHavePending &&
  store.push === null &&
  [...store.content.values()].every(({ isEnabled }) => isEnabled);
