/** The first job of docs/flink.md, through the distribution's SQL client, and a job under kills. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { textOf } from '../../support/pages.ts';
import { until, useCluster } from './cluster.ts';
import { numbers, serveTables } from './tables.ts';

const cluster = useCluster();

test('the job of the manual writes its rows', async () => {
  const cellar = await serveTables({ name: 'orders', families: ['d'] });
  const script = /```sql\n([^]*?)```/.exec(textOf('docs/flink.md'))![1]!;
  const file = path.join(cluster.folder, 'job.sql');
  writeFileSync(file, script.replace('cellar://localhost', cellar.url));
  await cluster.script('sql-client.sh', '-Dtable.dml-sync=true', '-f', file);
  expect(await cellar.rows('orders')).toHaveLength(10_000);
});

test('each record arrives once while the TaskManager and the server are killed', async () => {
  const cellar = await serveTables({ name: 't', families: ['d'] });
  const job = await cluster.submit(
    [
      numbers(3000),
      cellar.declare('t', 'k STRING, d ROW<v STRING>'),
      "INSERT INTO t SELECT CAST(n AS STRING) || '/' || UUID(), ROW('x') FROM numbers",
    ],
    { 'execution.checkpointing.interval': '500 ms', 'parallelism.default': '2' },
  );
  const count = async () => (await cellar.rows('t')).length;
  await until('the first rows', async () => (await count()) > 0);
  await cluster.killTaskManager();
  const before = await count();
  await cluster.startTaskManager();
  await until('more rows', async () => (await count()) > before);
  await cellar.restart();
  expect(await job.ended()).toBe('FINISHED');
  const records = (await cellar.rows('t')).map((row) => parseInt(row.rowText));
  expect(records.sort((a, b) => a - b)).toEqual(Array.from({ length: 3000 }, (_, i) => i + 1));
});
