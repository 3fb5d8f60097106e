/**
 * A check for tests may add a failure, but never removes one, and it throws only where it is sure.
 * Seeded programs run on the built library as production loads it, and as a test runner does.
 */
import { createRequire } from 'node:module';
import path from 'node:path';
import { expect, test, vi } from 'vitest';
import { seeded } from '../../../src/io/index.ts';
import type { SeededRandom } from '../../../src/io/index.ts';
import { manualHooks } from '../../support/hooks.ts';
import { ROOT } from '../../support/pages.ts';

// oxlint-disable-next-line typescript/no-explicit-any
type Any = any;

const SEEDS = 250;
const TABLES = ['wallets', 'audit'] as const;
const KEYS = [
  ['ada', 'cash'],
  ['ada', 'card'],
  ['bo', 'cash'],
];

interface Access {
  readonly kind: 'get' | 'put';
  readonly table: (typeof TABLES)[number];
  readonly key: string[];
  readonly isInTx: boolean;
  readonly isCaught: boolean;
}
/** The kinds with `Once` fail only in the work's first run, as a cold cache or a mock does. */
type Step =
  | Access
  | { readonly kind: 'throw' | 'throwOnce' | 'duplicateOnce' }
  | { readonly kind: 'nest'; readonly inner: Transaction; readonly isCaught: boolean };
/** A prefix transaction covers the wallets of ada. */
interface Transaction {
  readonly hasPrefix: boolean;
  readonly steps: readonly Step[];
}

function generate(random: SeededRandom, isNested: boolean = false): Transaction {
  const hasPrefix = random.chance(0.3);
  const pick = <const T>(all: readonly T[]): T => all[random.int(all.length)]!;
  const step = (): Step => {
    const isCaught = random.chance(0.5);
    if (random.chance(0.12)) return { kind: pick(['throw', 'throwOnce', 'duplicateOnce']) };
    if (!isNested && random.chance(0.1))
      return { kind: 'nest', inner: generate(random, true), isCaught };
    const isInTx = isNested || random.chance(0.55);
    const isBound = isInTx && hasPrefix;
    const table = isBound || random.chance(0.65) ? 'wallets' : 'audit';
    const key = KEYS[random.int(isBound ? 2 : 3)]!;
    return { kind: pick(['get', 'put']), table, key, isInTx, isCaught };
  };
  return { hasPrefix, steps: Array.from({ length: 1 + random.int(5) }, step) };
}

/** Returns the records that a work uses, with those of nested transactions as used beside its `tx`. */
const accessesOf = ({ steps }: Transaction): Access[] =>
  steps.flatMap((step): Access[] => {
    if (step.kind === 'nest')
      return accessesOf(step.inner).map((one) => ({ ...one, isInTx: false }));
    if (step.kind === 'duplicateOnce')
      return [{ kind: 'put', table: 'wallets', key: ['ada'], isInTx: true, isCaught: false }];
    return 'table' in step ? [step] : [];
  });

/** Whether the work uses rows beside `tx` that belong to `tx`. Without that, no mistake is certain. */
function mixes(transaction: Transaction): boolean {
  const all = accessesOf(transaction);
  const belongs = ({ table, key }: Access): boolean =>
    transaction.hasPrefix
      ? table === 'wallets' && key[0] === 'ada'
      : all.some((one) => one.isInTx && one.table === table);
  return all.some((one) => !one.isInTx && belongs(one));
}

/** Returns a copy of the built library of its own, loaded with or without a test runner. */
function load(isUnderTest: boolean): Any {
  const require = createRequire(import.meta.url);
  const dist = path.join(ROOT, 'dist');
  for (const file of Object.keys(require.cache))
    if (file.startsWith(dist)) Reflect.deleteProperty(require.cache, file);
  vi.stubEnv('VITEST', '');
  vi.stubEnv('NODE_ENV', isUnderTest ? 'test' : 'production');
  try {
    const library = require(`${dist}/bundle/library.cjs`);
    // Loading `cellardb/testing` turns the checks on.
    return isUnderTest ? { ...library, ...require(`${dist}/bundle/testing.cjs`) } : library;
  } finally {
    vi.unstubAllEnvs();
  }
}

async function declareTables({ declareTable, orderedKey, codecs }: Any, db: Any): Promise<Any> {
  const key = orderedKey('text', 'text');
  const fields = { n: codecs.int, code: codecs.text };
  const indexes = { byCode: { on: ['code'], unique: true } };
  const wallets = await declareTable(db, { name: 'wallets', key, fields, indexes });
  await wallets.batch(KEYS.map((put, n) => ({ put, values: { n } })));
  await wallets.put(['cy', 'cash'], { code: 'taken' });
  return { wallets, audit: await declareTable(db, { name: 'audit', key, fields }) };
}

/**
 * Runs a transaction, whose value is the sum of what it has read. With `repeatsNothing`, a second run
 * of its work reuses the results of the calls outside `tx`, which a forced retry would repeat.
 */
function transact(db: Any, tables: Any, given: Transaction, repeatsNothing: boolean): Promise<Any> {
  const made = new Map<Step, Promise<number>>();
  let runs = 0;
  const work = async (tx: Any): Promise<number> => {
    const isFirst = runs++ === 0;
    const inTx = (table: string): Any => (given.hasPrefix ? tx : tables[table].within(tx));
    let sum = 1;
    const perform = async (step: Step): Promise<number> => {
      if (step.kind === 'nest') return (await transact(db, tables, step.inner, false)).value;
      if ('table' in step) {
        const table = step.isInTx ? inTx(step.table) : tables[step.table];
        if (step.kind === 'get') return (await table.get(step.key))?.n ?? 0;
        await table.put(step.key, { n: sum });
      } else if (step.kind === 'duplicateOnce')
        await inTx('wallets').put(['ada', 'new'], { code: isFirst ? 'taken' : 'free' });
      else if (step.kind === 'throw' || isFirst) throw new RangeError('refused');
      return 1;
    };
    for (const step of given.steps) {
      const isOutside = step.kind === 'nest' || ('isInTx' in step && !step.isInTx);
      const result = (repeatsNothing && isOutside ? made.get(step) : null) ?? perform(step);
      made.set(step, result);
      sum += await ('isCaught' in step && step.isCaught ? result.catch(() => 100) : result);
    }
    return sum;
  };
  return given.hasPrefix ? tables.wallets.transact({ prefix: ['ada'] }, work) : db.transact(work);
}

/** Returns a store with the tables: a fixture's in a test, and a plain one in production. */
async function openStore(cellar: Any, options: Any): Promise<Any> {
  const setUp = (db: Any): Promise<Any> => declareTables(cellar, db);
  if (cellar.storeFixture === undefined) {
    const db = await cellar.open(undefined, { ...options, inMemory: true });
    return { db, value: await setUp(db), end: () => db.close() };
  }
  const hooks = manualHooks();
  const fixture = cellar.storeFixture(hooks, { ...options, setUp });
  await hooks.start();
  await hooks.reset();
  return { db: fixture.db, value: fixture.value, end: () => hooks.end() };
}

async function run(cellar: Any, program: Transaction, options: Any) {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const store = await openStore(cellar, { ...options, logger });
  const { value, error } = await transact(
    store.db,
    store.value,
    program,
    options.retryTransactions === true,
  ).catch((error: unknown) => ({ error }));
  const rows = await Promise.all(TABLES.map((name) => store.value[name].scan().toArray()));
  await store.end();
  return {
    hasThrown: error?.mistake !== undefined,
    hasWarned: logger.warn.mock.calls.some(([{ code }]) => /_BESIDE_TX$/.test(code)),
    outcome: {
      value,
      error: error?.name,
      rows: rows.map((all) => all.map(({ row, values }: Any) => [row, values])),
    },
  };
}

test('each run with checks reports a mistake, or does what production does', async () => {
  const [production, tested] = [load(false), load(true)];
  const counts = { same: 0, warned: 0, thrown: 0, failedAlike: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const program = generate(seeded(seed));
    const first = await run(production, program, {});
    expect([first.hasThrown, first.hasWarned]).toEqual([false, false]);
    for (const strict of [false, true]) {
      for (const retryTransactions of [false, true]) {
        const what = JSON.stringify({ seed, strict, retryTransactions, program });
        const { hasThrown, hasWarned, outcome } = await run(tested, program, {
          strict,
          retryTransactions,
        });
        expect
          .soft(hasThrown && !(strict && mixes(program)), `a false refusal: ${what}`)
          .toBe(false);
        // Without `strict`, a check changes nothing even where it warns.
        if (!(hasThrown || hasWarned) || !(strict || retryTransactions))
          expect.soft(outcome, what).toEqual(first.outcome);
        if (hasThrown || hasWarned) counts[hasThrown ? 'thrown' : 'warned']++;
        else counts[outcome.error === undefined ? 'same' : 'failedAlike']++;
      }
    }
  }
  for (const [name, count] of Object.entries(counts))
    expect(count, name).toBeGreaterThan(SEEDS / 10);
});
