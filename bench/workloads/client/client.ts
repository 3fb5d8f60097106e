/**
 * One Node client under load: `connect()`, or the npm package `hbase` over REST. It prints `ready`
 * after its first get. For each line `WORKLOAD TABLE CALLERS MILLISECONDS` of its input it then runs
 * that workload, and prints the rows done and the milliseconds taken.
 */
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import type * as Cellar from '../../../src/index.ts';

const [kind = '', module = '', address = '', firstTable = '', rowsText] = process.argv.slice(2);
const rows = Number(rowsText);
const VALUE = 'x'.repeat(100);

interface Client {
  /** Returns the length of the value. */
  get(row: string): Promise<number | undefined>;
  put(row: string): Promise<unknown>;
  batch(rows: readonly string[]): Promise<unknown>;
  /** Returns the number of rows with a whole value. */
  scan(): Promise<number>;
}

type Tables = (name: string) => Client;

async function cellarTables(): Promise<Tables> {
  const { connect } = (await import(module)) as typeof Cellar;
  const db = await connect(`hbase+zk://${address}/hbase`);
  return (name) => cellarClient(db.table(name));
}

function cellarClient(table: Cellar.PortableTable): Client {
  return {
    get: async (row) => (await table.get(row))?.value('f:v')?.length,
    put: (row) => table.put(row, { 'f:v': VALUE }),
    async batch(keys) {
      const outcomes = await table.batch(keys.map((put) => ({ put, values: { 'f:v': VALUE } })));
      for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
    },
    async scan() {
      let count = 0;
      for await (const row of table.scan()) if (row.value('f:v')?.length === VALUE.length) count++;
      return count;
    },
  };
}

type Done = (error: Error | null, cells: { $: string }[]) => void;

interface RestTable {
  row(key?: string): { get(done: Done): void; put(cells: readonly object[], done: Done): void };
  scan(options: object, done: Done): void;
}

function restTables(): Tables {
  const hbase = createRequire(import.meta.url)(module) as (options: object) => {
    table(name: string): RestTable;
  };
  const [host, port] = address.split(':');
  const db = hbase({ host, port: Number(port) });
  return (name) => restClient(db.table(name));
}

function restClient(table: RestTable): Client {
  const call = (start: (done: Done) => void): Promise<{ $: string }[]> =>
    new Promise((resolve, reject) =>
      start((error, cells) => (error ? reject(error) : resolve(cells))),
    );
  const batch = (keys: readonly string[]): Promise<unknown> =>
    call((done) =>
      table.row().put(
        keys.map((key) => ({ key, column: 'f:v', $: VALUE })),
        done,
      ),
    );
  return {
    get: async (row) => (await call((done) => table.row(row).get(done)))[0]?.$.length,
    put: (row) => batch([row]),
    batch,
    scan: async () =>
      (await call((done) => table.scan({ batch: 10_000 }, done))).filter(
        ({ $ }) => $.length === VALUE.length,
      ).length,
  };
}

/** Returns the rows done and the milliseconds taken. */
async function measure(
  step: () => Promise<number>,
  count: number,
  phaseMs: number,
): Promise<string> {
  const startMs = performance.now();
  let done = 0;
  const loop = async (): Promise<void> => {
    while (performance.now() - startMs < phaseMs) {
      const stepRows = await step();
      done += stepRows;
    }
  };
  await Promise.all(Array.from({ length: count }, loop));
  return `${done} ${performance.now() - startMs}`;
}

function checked(actual: number | undefined, wanted: number): number {
  if (actual !== wanted) throw new Error(`read ${actual}, not ${wanted}`);
  return wanted;
}

const tableOf = kind === 'cellar' ? await cellarTables() : restTables();
const row = (): string => `r${10_000_000 + Math.floor(Math.random() * rows)}`;
const steps: Record<string, (client: Client) => Promise<number>> = {
  gets: async (client) => checked(await client.get(row()), VALUE.length) / VALUE.length,
  scans: async (client) => checked(await client.scan(), rows),
  puts: (client) => client.put(row()).then(() => 1),
  batches: (client) => client.batch(Array.from({ length: 100 }, row)).then(() => 100),
};
await steps['gets']!(tableOf(firstTable));
console.log('ready');
for await (const line of createInterface({ input: process.stdin })) {
  const [workload = '', table = '', callers, ms] = line.split(' ');
  const [step, client] = [steps[workload]!, tableOf(table)];
  console.log(await measure(() => step(client), Number(callers), Number(ms)));
}
