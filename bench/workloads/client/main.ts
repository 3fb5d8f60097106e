/**
 * `npm run bench -- client`: `connect()` beside HBase's Java client and the npm package `hbase`. The
 * clients take short turns on the same tables, in an order that rotates, so that the servers' JIT
 * compilers, flushes and compactions affect them alike.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { BufferedWriter, connect } from '../../../src/protocol/client/index.ts';
import type { RemoteConnection } from '../../../src/protocol/client/index.ts';
import { startCluster } from '../../../test/interop/hbase-cluster/cluster.ts';
import { buildCommand, startClient } from './contestants.ts';
import type { Contestant, Site } from './contestants.ts';
import { formatTable, save } from './report.ts';
import type { Samples } from './report.ts';

const HELP = `npm run bench -- client [options]   (Linux, JDK 17, Maven)
  --zookeeper host:port   a running cluster; default: start one with three region servers
  --clients a,b           of cellar, java and rest; default all
  --rows 50000            rows of 100 bytes, in three regions
  --rounds 5              turns of each client in each workload, and process starts
  --seconds 1.2           of a turn
  --warm-up 4             seconds of each client in each workload before the turns
  --callers 16            concurrent callers or threads; scans have one
  --save                  write bench/results/client.json

The servers share the cores with the clients and run without the C2 compiler, so they limit most
rates. A ratio is the median of the turns' quotients: for time and memory, below 1 is better.`;

const { values: options } = parseArgs({
  options: {
    zookeeper: { type: 'string' },
    clients: { type: 'string', default: 'cellar,java,rest' },
    rows: { type: 'string', default: '50000' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '1.2' },
    'warm-up': { type: 'string', default: '4' },
    callers: { type: 'string', default: '16' },
    save: { type: 'boolean' },
    help: { type: 'boolean' },
  },
});
const clients = options.clients.split(',');
const READ_TABLE = `client_bench_${process.pid}_read`;
const WRITTEN_TABLE = `client_bench_${process.pid}_written`;

async function createTables(db: RemoteConnection): Promise<void> {
  const rows = Number(options.rows);
  const row = (i: number): string => `r${10_000_000 + Math.floor(i)}`;
  const SPLITS = [row(rows / 3), row((2 * rows) / 3)];
  for (const name of [READ_TABLE, WRITTEN_TABLE]) {
    await db.admin.createTable({ name, families: ['f'], SPLITS });
  }
  const writer = new BufferedWriter(db.table(READ_TABLE));
  for (let i = 0; i < rows; i++) await writer.put(row(i), { 'f:v': 'x'.repeat(100) });
  await writer.close();
  await db.admin.flush(READ_TABLE);
}

/** Returns the clients once for each round, each round beginning with another. */
const turns = (): string[] =>
  Array.from({ length: Number(options.rounds) }, (_, round) =>
    clients.map((__, i) => clients[(round + i) % clients.length]!),
  ).flat();

async function measure(site: Site): Promise<Samples> {
  const samples: Samples = {};
  const record = (name: string, client: string, value: number): void =>
    void ((samples[name] ??= {})[client] ??= []).push(value);
  const commands = new Map<string, string[]>();
  const running = new Map<string, Contestant>();
  for (const client of clients) {
    commands.set(client, [...(await buildCommand(client, site)), READ_TABLE, options.rows]);
    running.set(client, await startClient(commands.get(client)!, site));
  }
  for (const workload of ['gets', 'scans', 'puts', 'batches']) {
    console.error(workload);
    const table = workload === 'gets' || workload === 'scans' ? READ_TABLE : WRITTEN_TABLE;
    const callers = workload === 'scans' ? 1 : options.callers;
    const command = (seconds: string): string =>
      `${workload} ${table} ${callers} ${Math.round(1000 * Number(seconds))}`;
    for (const client of running.values()) await client.turn(command(options['warm-up']));
    for (const client of turns()) {
      const turn = await running.get(client)!.turn(command(options.seconds));
      record(workload, client, turn.rowsPerSecond);
      record(`${workload} cpu`, client, turn.cpuUsPerRow);
    }
  }
  for (const [client, contestant] of running) {
    record('memory', client, contestant.peakMiB());
    await contestant.kill();
  }
  console.error('process starts');
  for (const client of turns()) {
    const contestant = await startClient(commands.get(client)!, site);
    record('first', client, contestant.firstMs);
    await contestant.kill();
  }
  return samples;
}

async function main(zookeeper: string): Promise<void> {
  const folder = mkdtempSync(path.join(tmpdir(), 'cellar-bench-client-'));
  const site: Site = { zookeeper, folder, children: [] };
  await using db = await connect(`hbase+zk://${zookeeper}/hbase`);
  try {
    await createTables(db);
    const samples = await measure(site);
    const table = formatTable(samples, clients);
    console.log(table);
    if (options.save === true) save(samples, options);
  } finally {
    for (const child of site.children) child.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true });
    for (const name of await db.admin.listTables({ pattern: `client_bench_${process.pid}_.*` })) {
      await db.admin.disableTable(name);
      await db.admin.dropTable(name);
    }
  }
}

if (options.help === true) console.log(HELP);
else if (options.zookeeper !== undefined) await main(options.zookeeper);
else {
  const cluster = await startCluster(3);
  await main(cluster.zookeeper).finally(() => cluster.close());
}
