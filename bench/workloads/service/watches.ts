/**
 * Puts beside idle watches, beside watches that come and go and beside watches with a `where`, and the
 * stall of a put that many watches receive. Over `connect` and `openShared`, both sides share this
 * process, so a time is that of both together.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { PortableConnection } from '../../../src/index.ts';
import { spreadOf } from '../../harness/common/stats.ts';
import { product } from '../txn/product.ts';

const IDLE_WATCHES = 5000;
const RECEIVERS = 1000;
const FEW_WATCHES = 50;
const TIMED_WRITES = 300;
const SCANNED_ROWS = 200_000;
const WRITERS = 32;
const TURN_MS = 700;

type Watch = (row: string, signal: AbortSignal) => AsyncIterable<{ kind: string }>;
type Measure = () => Promise<number>;

/** Prints each figure, its reference, and the median and range of their ratio. */
export async function measureWatches(folder: string, rounds: number, part?: string): Promise<void> {
  const { open, openShared, startServer, connect } = await product();
  // Without syncs, the disk does not hide the cost of a commit.
  await using store = await open(folder, { durability: 'SYNC_WAL' });
  await using server = await startServer({ connection: store, port: 0 });
  await using client = await connect(`hbase+rpc://${server.addresses.rpc}`);
  await using _holder = await openShared(`${folder}-shared`, { durability: 'SYNC_WAL' });
  await using guest = await openShared(`${folder}-shared`, { durability: 'SYNC_WAL' });
  console.log('| measure | with watches | reference | ratio |\n|---|---|---|---|');
  if (part !== 'changing') await measure(store, 'embedded', rounds);
  if (part !== 'changing') await measure(client, 'connect', rounds);
  for (const [name, db] of Object.entries({ embedded: store, connect: client, shared: guest }))
    await measureChanging(db, name, rounds);
}

async function measure(db: PortableConnection, name: string, rounds: number): Promise<void> {
  const { codecs, declareTable } = await product();
  const table = await declareTable(db, { name, fields: { n: codecs.int } });
  const watch: Watch = (row, signal) => table.watch({ row, signal });
  for (let from = 0; from < SCANNED_ROWS; from += 1000)
    await table.batch(
      Array.from({ length: 1000 }, (_, n) => ({ put: `user${from + n}`, values: { n } })),
    );
  await db.admin.flush(name);

  const fanOut: Measure = async () => {
    await table.delete('news');
    return beside(watch, Array<string>(RECEIVERS).fill('news'), (allReceived) =>
      longestStall(() => table.put('news', { n: 1 }).then(allReceived)),
    );
  };
  const scan: Measure = () =>
    longestStall(async () => {
      for await (const record of table.scan()) void record;
    });
  await compare(
    `${name}: longest stall in ms, a put to ${RECEIVERS} watches and a scan`,
    rounds,
    fanOut,
    scan,
  );

  const putRate: Measure = async () => {
    const startMs = performance.now();
    let n = 0;
    const write = async (): Promise<void> => {
      while (performance.now() - startMs < TURN_MS)
        await table.put(`user${(++n * 7919) % SCANNED_ROWS}`, { n });
    };
    await Promise.all(Array.from({ length: WRITERS }, write));
    const rate = (1000 * n) / (performance.now() - startMs);
    await db.admin.flush(name);
    return rate;
  };
  // The watched rows lie between the written ones.
  const idle = Array.from(
    { length: IDLE_WATCHES },
    (_, i) => `user${(i * SCANNED_ROWS) / IDLE_WATCHES}-tab`,
  );
  await compare(
    `${name}: puts a second, beside ${IDLE_WATCHES} idle watches and none`,
    rounds,
    () => beside(watch, idle, putRate),
    () => beside(watch, [], putRate),
  );
}

async function measureChanging(
  db: PortableConnection,
  name: string,
  rounds: number,
): Promise<void> {
  const { codecs, declareTable } = await product();
  const table = await declareTable(db, { name: `${name}_tabs`, fields: { user: codecs.text } });
  const users = (length: number): string[] => Array.from({ length }, (_, i) => `user${i}`);
  const byKey: Watch = (user, signal) => table.watch({ prefix: `${user}/`, signal });
  const byValue: Watch = (user, signal) => table.watch({ where: { user }, signal });
  /** Returns the microseconds of one write, after which the table is empty again. */
  const time = async (write: (user: string) => Promise<unknown>): Promise<number> => {
    const startMs = performance.now();
    for (const user of users(TIMED_WRITES)) await write(user);
    const micros = (1000 * (performance.now() - startMs)) / TIMED_WRITES;
    await table.deleteRange({ all: true });
    return micros;
  };
  const comeAndGo = (): Promise<number> =>
    time(async (user) => {
      const guest = table.watch({ row: `guest-${user}` });
      await guest.next();
      await table.put('other', { user });
      await guest.return();
    });
  await compare(
    `${name}: µs to open a watch, put and close it, beside ${IDLE_WATCHES} watches and ${FEW_WATCHES}`,
    rounds,
    () => beside(byKey, users(IDLE_WATCHES), comeAndGo),
    () => beside(byKey, users(FEW_WATCHES), comeAndGo),
  );
  const notify = (watch: Watch): Promise<number> =>
    beside(watch, users(RECEIVERS), (_, nextEvent) =>
      time((user) => Promise.all([nextEvent(), table.put(`${user}/token`, { user })])),
    );
  await compare(
    `${name}: µs from a put to its event, beside ${RECEIVERS} watches with where and by key`,
    rounds,
    () => notify(byValue),
    () => notify(byKey),
  );
}

/** Runs `work` beside a watch of each row. `allReceived` waits for one more event of each. */
async function beside(
  watch: Watch,
  rows: readonly string[],
  work: (allReceived: () => Promise<void>, nextEvent: () => Promise<void>) => Promise<number>,
): Promise<number> {
  const stop = new AbortController();
  let events = 0;
  let onEvent = (): void => undefined;
  const readers = rows.map(async (row) => {
    for await (const { kind } of watch(row, stop.signal)) {
      if (kind !== 'reset') events++;
      onEvent();
    }
  });
  const allReceived = async (): Promise<void> => {
    while (events < rows.length) await sleep(2);
    events = 0;
  };
  await allReceived();
  await sleep(TURN_MS);
  return work(allReceived, () => new Promise((resolve) => (onEvent = resolve))).finally(() => {
    stop.abort();
    return Promise.all(readers);
  });
}

async function longestStall(work: () => Promise<void>): Promise<number> {
  let [lastMs, longestMs] = [performance.now(), 0];
  const tick = (): void => {
    longestMs = Math.max(longestMs, performance.now() - lastMs);
    lastMs = performance.now();
  };
  const timer = setInterval(tick, 1);
  await work();
  tick();
  clearInterval(timer);
  return longestMs;
}

/** The two take turns, after one round of warming up. */
async function compare(
  title: string,
  rounds: number,
  own: Measure,
  reference: Measure,
): Promise<void> {
  const pairs: [number, number][] = [];
  for (let round = 0; round <= rounds; round++) pairs.push([await own(), await reference()]);
  pairs.shift();
  const figures = [0, 1].map((i) => Math.round(spreadOf(pairs.map((pair) => pair[i]!)).median));
  const { median, min, max } = spreadOf(pairs.map(([a, b]) => a / b));
  console.log(
    `| ${title} | ${figures.join(' | ')} | ${median.toFixed(2)} (${min.toFixed(2)}–${max.toFixed(2)}) |`,
  );
}
