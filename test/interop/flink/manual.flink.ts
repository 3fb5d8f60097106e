/** The first job of docs/flink.md, through the distribution's SQL client, and a job under kills. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { flinkTable } from '../../../console/tables/flink.ts';
import { encodeValue, saveColumnTypes } from '../../../src/base/model/index.ts';
import { textOf } from '../../support/pages.ts';
import { FLINK_VERSION, until, useCluster } from './cluster.ts';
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

test("the console's CREATE TABLE reads each column type as it was stored", async () => {
  const cellar = await serveTables(
    { name: 'typed', families: ['d'] },
    { name: 'shown', families: ['d'] },
  );
  const cells = [
    ['short', '-2', '-2'],
    ['int', '6', '6'],
    ['long', '9007199254740993', '9007199254740993'],
    ['float', '0.1', '0.1'],
    ['double', '-2.5', '-2.5'],
    ['boolean', 'true', 'TRUE'],
    ['text', 'null', 'null'],
    ['json', '["é"]', '["é"]'],
  ] as const;
  await cellar.connected(async (db) => {
    const values = cells.map(([type, text]) => [`d:${type}`, encodeValue(text, type)]);
    const more = { 'd:a `b`, é': 'x', 'd:raw': Uint8Array.of(0, 255) };
    await db
      .table('typed')
      .put(encodeValue('-7', 'long'), { ...Object.fromEntries(values), ...more });
    const types = cells.map(([type]) => [`d:${type}`, type] as const);
    await saveColumnTypes(db.admin, 'typed', new Map([['HBASE_ROW_KEY', 'long'], ...types]));
  });
  const server = new URL(`http://${cellar.address}/api/tables/typed`);
  const get = async (route: string) => JSON.parse(await (await fetch(server.href + route)).text());
  const { sql } = flinkTable(await get(''), (await get('/rows')).rows, server);
  const fields = [
    ...cells.map(([type]) => `CAST(t.d.\`${type}\` AS STRING)`),
    't.d.`a ``b``, é`',
    'TO_BASE64(t.d.`raw`)',
  ];
  const job = await cluster.submit([
    sql!,
    cellar.declare('shown', 'k STRING, d ROW<v STRING>'),
    `INSERT INTO shown SELECT CAST(rowkey AS STRING), ROW(v) FROM
       (SELECT rowkey, CONCAT_WS('|', ${fields.join(', ')}) AS v FROM typed t)`,
  ]);
  expect(await job.ended()).toBe('FINISHED');
  expect((await cellar.rows('shown')).map((row) => [row.rowText, row.text('d:v')])).toEqual([
    ['-7', [...cells.map(([, , shown]) => shown), 'x', 'AP8='].join('|')],
  ]);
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

const hasOnConflict = FLINK_VERSION.localeCompare('2.3', 'en', { numeric: true }) >= 0;

describe.runIf(hasOnConflict)('an append-only query into a table with a primary key', () => {
  const ALLOWED = { 'sink.allow-on-conflict': 'true' };
  // DO NOTHING decides by watermarks.
  const SOURCE = `CREATE TABLE numbers (n BIGINT, t AS TO_TIMESTAMP_LTZ(n, 0), WATERMARK FOR t AS t)
    WITH ('connector' = 'datagen', 'fields.n.kind' = 'sequence', 'fields.n.start' = '1', 'fields.n.end' = '3')`;

  /** Writes 1, 2 and 3 to one row under Flink's defaults, and returns the table's values. */
  async function written(clause: string, options = {}, key = ', PRIMARY KEY (k) NOT ENFORCED') {
    const cellar = await serveTables({ name: 't', families: ['d'] });
    const job = await cluster.submit(
      [
        SOURCE,
        cellar.declare('t', `k STRING, d ROW<v STRING>${key}`, options),
        `INSERT INTO t SELECT CAST(n / 10 AS STRING), ROW(v)
           FROM (SELECT n, CAST(n AS STRING) AS v FROM numbers) ${clause}`,
      ],
      { 'table.exec.sink.require-on-conflict': 'true', 'execution.checkpointing.interval': '1 s' },
    );
    expect(await job.ended()).toBe('FINISHED');
    return (await cellar.rows('t')).map((row) => row.text('d:v'));
  }

  test('needs no ON CONFLICT', async () => {
    expect(await written('')).toEqual(['3']);
  });

  test('takes the clause with sink.allow-on-conflict, and then needs it', async () => {
    expect(await written('ON CONFLICT DO DEDUPLICATE', ALLOWED)).toEqual(['3']);
    expect(await written('ON CONFLICT DO NOTHING', ALLOWED)).toEqual(['1']);
    await expect(written('', ALLOWED)).rejects.toThrow('specify an ON CONFLICT clause');
  });

  test('is refused the option without that key', async () => {
    await expect(written('ON CONFLICT DO NOTHING', ALLOWED, '')).rejects.toThrow('PRIMARY KEY (k)');
  });
});
