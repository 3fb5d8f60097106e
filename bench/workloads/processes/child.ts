/** The processes of the benchmark `processes`. Each runs the bundle of one build, as a user's does. */
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Cellar from '../../../src/index.ts';

export interface Turn {
  /** In each process. */
  readonly callers: number;
  /** Every transfer pays into one account. */
  readonly isHot: boolean;
  /** The holder's pause between two flushes; 0 for no flushes. */
  readonly flushEveryMs: number;
  readonly ms: number;
}

const ACCOUNTS = 2000;

const [role, dist, folder] = process.argv.slice(2) as [string, string, string];
const cellar = createRequire(import.meta.url)(`${dist}/bundle/library.cjs`) as typeof Cellar;
const db = await cellar.openShared(folder);
const fields = { balance: cellar.required(cellar.codecs.int) };
const accounts = await cellar.declareTable(db, { name: 'accounts', fields });
const keyOf = (i: number): string => String(i).padStart(9, '0');
const below = (count: number): number => Math.floor(Math.random() * count);

function transfer(isHot: boolean): Promise<unknown> {
  const payee = isHot ? 0 : below(ACCOUNTS);
  const [from, to] = [keyOf((payee + 1 + below(ACCOUNTS - 1)) % ACCOUNTS), keyOf(payee)];
  return db.transact(async (tx) => {
    const table = accounts.within(tx);
    const [paying, paid] = [await table.get(from), await table.get(to)];
    await table.update(from, { balance: paying!.balance - 1 });
    await table.update(to, { balance: paid!.balance + 1 });
  });
}

/** Returns the transfers a second. */
async function call({ callers, isHot, ms }: Turn): Promise<number> {
  const startMs = performance.now();
  let count = 0;
  const caller = async (): Promise<void> => {
    for (; performance.now() < startMs + ms; count++) await transfer(isHot);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return (1000 * count) / (performance.now() - startMs);
}

/** Flushes during the turn, and returns 0. Throws if the balances do not add up. */
async function hold({ flushEveryMs, ms }: Turn): Promise<number> {
  const records = await accounts.scan().toArray();
  const sum = records.reduce((total, { values }) => total + values.balance, 0);
  if (records.length !== ACCOUNTS || sum !== 0) throw new Error(`the balances add up to ${sum}`);
  if (flushEveryMs === 0) return 0;
  for (const endMs = performance.now() + ms; performance.now() < endMs;) {
    await sleep(flushEveryMs);
    await db.admin.flush('accounts');
  }
  return 0;
}

if (role === 'holder') {
  const keys = Array.from({ length: ACCOUNTS }, (_, i) => keyOf(i));
  await Promise.all(keys.map((key) => accounts.put(key, { balance: 0 })));
}
process.on('message', (turn: Turn) => {
  void (role === 'holder' ? hold(turn) : call(turn)).then((rate) => process.send!(rate));
});
process.send!(0);
