/**
 * Seeded programs mix calls through `tx` and beside it. Exactly those that break the rule are refused,
 * and a fixture's forced retry changes no other outcome.
 */
import { expect, test, vi } from 'vitest';
import * as cellar from '../../../src/index.ts';
import { seeded } from '../../../src/io/index.ts';
import type { SeededRandom } from '../../../src/io/index.ts';
import { storeFixture } from '../../../src/testing/index.ts';
import { manualHooks } from '../../support/hooks.ts';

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

/** Whether the work breaks the rule if all its steps run. */
function mixes(transaction: Transaction): boolean {
  const all = accessesOf(transaction);
  const counts = ({ key }: Access): boolean => !transaction.hasPrefix || key[0] === 'ada';
  const clash = (beside: Access, own: Access): boolean =>
    own.isInTx && own.table === beside.table && [own.kind, beside.kind].includes('put');
  return all.some((one) => !one.isInTx && counts(one) && all.some((own) => clash(one, own)));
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

async function openStore(options: Any): Promise<Any> {
  const hooks = manualHooks();
  const fixture = storeFixture(hooks, {
    ...options,
    setUp: (db: Any) => declareTables(cellar, db),
  });
  await hooks.start();
  await hooks.reset();
  return { db: fixture.db, value: fixture.value, end: () => hooks.end() };
}

async function run(program: Transaction, options: Any) {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const store = await openStore({ ...options, logger });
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

test('work is refused if and only if it breaks the rule', async () => {
  const counts = { passed: 0, warned: 0, refused: 0, failed: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const program = generate(seeded(seed));
    const what = JSON.stringify({ seed, program });
    const { hasThrown, hasWarned, outcome } = await run(program, {});
    // Work that fails by itself may not reach its mistake.
    if (!mixes(program) || !/"(throw|duplicate)/.test(what))
      expect.soft(hasThrown, what).toBe(mixes(program));
    for (const options of [{ strict: true }, { retryTransactions: true }]) {
      const other = await run(program, options);
      expect.soft(other.hasThrown, what).toBe(hasThrown);
      if (!hasWarned) expect.soft(other.outcome, what).toEqual(outcome);
    }
    if (hasThrown || hasWarned) counts[hasThrown ? 'refused' : 'warned']++;
    else counts[outcome.error === undefined ? 'passed' : 'failed']++;
  }
  for (const [name, count] of Object.entries(counts))
    expect(count, name).toBeGreaterThan(SEEDS / 50);
});
