/** Carries out the turns of applications on one store, and checks the result of every read. */
import { deepEqual, equal } from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import path from 'node:path';
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { Random } from '../../../src/cli/bench/rows.ts';
import { rate, settleProcess, together } from '../embedded/turns.ts';
import type { StoreOptions } from '../embedded/store.ts';
import type { Filling, Operation, Sample, Session, Turn } from '../../harness/run/plan.ts';
import { CALLERS } from '../../harness/run/workloads.ts';
import type {
  ApplicationStore,
  MemberKey,
  OpenApplication,
  Person,
  Profile,
  Value,
} from './store.ts';
import { SCAN_ROWS } from './workloads.ts';

/** The writes of a fill that are under way together, and the most that their values take. */
const FILL_ROWS = 500;
const FILL_BYTES = 2 * 1024 * 1024;
const WAITING_JOBS = 1000;
const DEPOSIT = 1000;
const UNIT_TEST_ROWS = 100;
/** The records whose every field is compared after a turn of reads, untimed. */
const COMPARED_ROWS = 200;
/** Longer values are random bytes. */
const TEXT_LENGTH_MAX = 1000;
/** Reads that never wait would otherwise starve a store's background work. */
const OPERATIONS_PER_TURN = 256;

const keyOf = (row: number): string => String(row).padStart(9, '0');

/** Returns a key that is unique to its row, and far from those of the rows next to it. */
const unorderedKeyOf = (row: number): string =>
  (Math.imul(row, 0x9e3779b1) >>> 0).toString(16).padStart(9, '0');

const memberKeyOf = (row: number): MemberKey => [`team ${keyOf(Math.floor(row / 100))}`, row % 100];

/** Returns a row's visits after the edits, which update a tenth of the rows and delete a fiftieth. */
function editedVisits(row: number): number | undefined {
  const share = (Math.imul(row, 0x9e3779b1) >>> 0) / 2 ** 32;
  return share < 0.02 ? undefined : share < 0.12 ? row + 1 : row;
}

function sumEditedVisits(start: number, rows: number): number {
  let sum = 0;
  for (let row = start, left = SCAN_ROWS; row < rows && left > 0; row++) {
    const visits = editedVisits(row);
    if (visits === undefined) continue;
    sum += visits;
    left--;
  }
  return sum;
}

const personOf = (row: number): Person => ({
  name: `Person ${row}`,
  email: `p${row}@example.org`,
  city: `City ${row % 97}`,
  note: `${'note '.repeat(8)}${row}`,
  age: row % 90,
  visits: row,
  score: row / 7,
  active: row % 2 === 0,
});

const FIELDS = Object.keys(personOf(0)) as (keyof Person)[];
const NAMES = ['Zoë Müller', 'Łucja Wąsik', 'Иван Петров', '山田 花子', 'José Núñez'];
const CITIES = ['São Paulo', 'Kraków', 'Αθήνα', '東京', 'Zürich', 'İzmir', 'Hà Nội'];
const NOTES = [
  'Bitte nur vormittags läuten, Tür im Hof',
  'Звонить после обеда 🙂',
  '午後に配達してください',
];

/** Returns a record in which each optional field is absent one time in four, independently. */
function profileOf(row: number): Profile {
  const bits = Math.imul(row ^ (row >>> 7), 0x9e3779b1) >>> 22;
  const has = (field: number): boolean => ((bits >> (2 * field)) & 3) !== 0;
  const profile: { -readonly [Name in keyof Profile]: Profile[Name] } = {
    name: `${NAMES[row % NAMES.length]} ${row}`,
    visits: row,
    active: row % 2 === 0,
  };
  if (has(0)) profile.email = `p${row}@example.org`;
  if (has(1)) profile.city = CITIES[row % CITIES.length]!;
  if (has(2)) profile.note = `${NOTES[row % NOTES.length]} ${row}`;
  if (has(3)) profile.age = row % 90;
  if (has(4)) profile.score = row / 7;
  return profile;
}

export class ApplicationDriver {
  readonly #open: (folder: string) => Promise<ApplicationStore>;
  readonly #rows: number;
  readonly #value: Value;
  readonly #recordOf: (row: number) => Profile;
  readonly #random = new Random(59);
  /** Opened by the first turn that needs it, so that a session can time the import. */
  #store: ApplicationStore | null = null;
  #oldestJob: number;

  constructor(open: OpenApplication, { dir, dist, layout }: StoreOptions) {
    const { rows, valueLength } = layout;
    this.#open = async (folder) => open({ dir: path.join(dir, folder), dist, layout });
    this.#rows = this.#oldestJob = rows;
    this.#recordOf = layout.application === 'profiles' ? profileOf : personOf;
    this.#value =
      valueLength > TEXT_LENGTH_MAX ? randomBytes(valueLength) : 'x'.repeat(valueLength);
  }

  /** Returns the turn's sample. Throws if the store fails or a read returns a wrong result. */
  async take(turn: Turn): Promise<Sample> {
    if (turn.kind === 'settle') return settleProcess();
    if (turn.kind === 'session') return this.#timeSession(turn.session);
    const store = (this.#store ??= await this.#open('store'));
    if (turn.kind === 'fill') {
      const sample = await rate(() => this.#fill(store, turn.filling));
      await this.#checkFilling(store, turn.filling);
      return sample;
    }
    if (turn.kind !== 'repeat' && turn.kind !== 'first-reads')
      throw new Error(`an application has no turn of kind ${turn.kind}`);
    const limit = turn.kind === 'repeat' ? { ms: turn.ms } : { countMax: turn.count };
    const sample = await rate(() => this.#repeat(store, turn.operation, limit));
    if (turn.operation === 'transfer') await this.#checkBalances(store);
    if (turn.operation === 'get-person' || turn.operation === 'scan-people')
      await this.#checkFields(store);
    return sample;
  }

  async close(): Promise<void> {
    await this.#store?.close();
    this.#store = null;
  }

  async #fill(store: ApplicationStore, filling: Filling): Promise<number> {
    const rows = this.#rows;
    const put = (row: number): unknown => store.put(keyOf(row), this.#value);
    switch (filling) {
      case 'people':
        return this.#forRows(rows, (row) => store.putPerson(keyOf(row), this.#recordOf(row)));
      case 'unordered-people':
        return this.#forRows(rows, (row) => store.putPerson(unorderedKeyOf(row), personOf(row)));
      case 'replaced-people':
        return this.#forRows(rows, (row) => store.replacePerson(keyOf(row), personOf(row + 1)));
      case 'cache':
        return this.#forRows(rows, (row) => store.getVisits(keyOf(row)));
      case 'members':
        return this.#forRows(rows, (row) => store.members.put(memberKeyOf(row), personOf(row)));
      case 'edits': {
        const edited = [...Array(rows).keys()].filter((row) => editedVisits(row) !== row);
        return this.#forRows(edited.length, (i) => {
          const [key, visits] = [memberKeyOf(edited[i]!), editedVisits(edited[i]!)];
          return visits === undefined
            ? store.members.delete(key)
            : store.members.setVisits(key, visits);
        });
      }
      case 'members-cache':
        return this.#forRows(rows, (row) => store.members.getVisits(memberKeyOf(row)));
      case 'accounts':
        return this.#forRows(rows, (row) => store.setBalance(keyOf(row), DEPOSIT));
      case 'values':
        return this.#forRows(rows, put);
      case 'values-cache':
        return this.#forRows(rows, (row) => store.get(keyOf(row)));
      case 'jobs':
        await this.#forRows(rows + WAITING_JOBS, put);
        return this.#forRows(rows, (row) => store.delete(keyOf(row)));
    }
  }

  async #forRows(rows: number, work: (row: number) => unknown): Promise<number> {
    const step = Math.min(FILL_ROWS, Math.ceil(FILL_BYTES / this.#value.length));
    for (let from = 0; from < rows; from += step) {
      const length = Math.min(step, rows - from);
      await Promise.all(Array.from({ length }, (_, i) => work(from + i)));
    }
    return rows;
  }

  async #repeat(
    store: ApplicationStore,
    operation: Operation,
    { ms = Infinity, countMax = Infinity },
  ): Promise<number> {
    const end = performance.now() + ms;
    let count = 0;
    await together(operation === 'transfer' ? CALLERS : 1, async () => {
      do {
        await this.#operate(store, operation);
        if (++count % OPERATIONS_PER_TURN === 0) await yieldToLoop();
      } while (count < countMax && performance.now() < end);
    });
    return count;
  }

  async #operate(store: ApplicationStore, operation: Operation): Promise<unknown> {
    const rows = this.#rows;
    const row = this.#random.int(operation === 'scan-people' ? rows - SCAN_ROWS : rows);
    switch (operation) {
      case 'get-person':
        return equal(await store.getVisits(keyOf(row)), row);
      case 'scan-people':
        return equal(
          await store.sumVisits(keyOf(row), SCAN_ROWS),
          SCAN_ROWS * (row + (SCAN_ROWS - 1) / 2),
        );
      case 'get-member':
        return equal(await store.members.getVisits(memberKeyOf(row)), editedVisits(row));
      case 'scan-members':
        return equal(
          await store.members.sumVisits(memberKeyOf(row), SCAN_ROWS),
          sumEditedVisits(row, rows),
        );
      case 'get':
        return equal((await store.get(keyOf(row)))?.length, this.#value.length);
      case 'count':
        return equal(await store.count(), rows);
      case 'transfer':
        return store.transfer(keyOf(row), keyOf((row + 1 + this.#random.int(rows - 1)) % rows));
      case 'job': {
        const job = this.#oldestJob++;
        equal(await store.firstKey(), keyOf(job));
        return Promise.all([
          store.delete(keyOf(job)),
          store.put(keyOf(job + WAITING_JOBS), this.#value),
        ]);
      }
    }
  }

  /** Checks the fillings that no later workload reads. */
  async #checkFilling(store: ApplicationStore, filling: Filling): Promise<void> {
    for (let row = 0; row < this.#rows; row++) {
      if (filling === 'unordered-people') equal(await store.getVisits(unorderedKeyOf(row)), row);
      if (filling === 'replaced-people') equal(await store.getVisits(keyOf(row)), row + 1);
    }
  }

  async #checkFields(store: ApplicationStore): Promise<void> {
    // SQLite has NULL for an absent field, and a number for a boolean.
    const valuesOf = (record: Partial<Record<keyof Person, unknown>>): unknown[] =>
      FIELDS.map((name) => (name === 'active' ? Number(record[name]) : (record[name] ?? null)));
    for (let i = 0; i < COMPARED_ROWS; i++) {
      const row = this.#random.int(this.#rows);
      deepEqual(valuesOf((await store.getPerson(keyOf(row))) ?? {}), valuesOf(this.#recordOf(row)));
    }
  }

  async #checkBalances(store: ApplicationStore): Promise<void> {
    let sum = 0;
    for (let row = 0; row < this.#rows; row++) sum += await store.getBalance(keyOf(row));
    equal(sum, this.#rows * DEPOSIT);
  }

  async #timeSession(session: Session): Promise<Sample> {
    await this.close();
    const folder = session === 'visit' ? 'store' : randomUUID();
    const start = performance.now();
    const store = (this.#store = await this.#open(folder));
    const put = (row: number): unknown => store.put(keyOf(row), this.#value);
    if (session === 'unit-test') {
      await this.#forRows(UNIT_TEST_ROWS, put);
      equal((await store.get(keyOf(0)))?.length, this.#value.length);
    } else {
      if (session === 'visit') await this.#operate(store, 'get');
      await put(this.#random.int(this.#rows));
    }
    if (session !== 'first-put') await this.close();
    return { value: performance.now() - start, seconds: 0 };
  }
}
