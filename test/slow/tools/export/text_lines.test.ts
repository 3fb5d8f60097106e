/** The byte-wise writer and reader of text exports, against the formats' rules applied to strings. */
import { expect, test } from 'vitest';
import { toStringBinary } from '../../../../src/base/cell/index.ts';
import type { Cell } from '../../../../src/base/model/index.ts';
import { csvLine } from '../../../../src/base/text/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import type { Env } from '../../../../src/io/index.ts';
import { onStore } from '../../../support/transactions.ts';

const HEADER = 'row,family,qualifier,ts,type,value,tags';
const PIECES = [
  '',
  'a',
  ' ',
  '"',
  ',',
  ';',
  '=',
  '@',
  '-',
  '+',
  '1',
  '\\',
  '\\x41',
  '\n',
  '\0',
  'é',
];
const TEXTS = PIECES.flatMap((a) => PIECES.flatMap((b) => PIECES.map((c) => a + b + c)));

const rawCells = async (store: StoreConnection, table: string): Promise<Cell[]> =>
  (await store.table(table).scan({ raw: true, versions: 10 }).toArray()).flatMap(
    ({ cells }) => cells,
  );

function csvOf({ row, family, qualifier, ts, type, value, tags }: Cell): string {
  const [r, q, v, t] = [row, qualifier, value, tags].map((bytes) => toStringBinary(bytes));
  return csvLine([r!, family, q!, `${ts}`, type, v!, t!]);
}

function jsonOf({ row, family, qualifier, ts, type, value, tags }: Cell): string {
  return JSON.stringify({
    row: toStringBinary(row),
    family,
    qualifier: toStringBinary(qualifier),
    ts: Number(ts),
    type,
    value: type === 'Put' ? toStringBinary(value) : undefined,
    tags: tags.length > 0 ? toStringBinary(tags) : undefined,
  });
}

test.each([
  { format: 'csv', header: [HEADER], lineOf: csvOf },
  { format: 'jsonl', header: [], lineOf: jsonOf },
] as const)('$format has the line of each cell, and imports as it', ({ format, header, lineOf }) =>
  onStore(1, async (store, env) => {
    await store.admin.createTable({ name: 'odd', families: ['f', '=g'] });
    const table = store.table('odd');
    await table.batch(
      TEXTS.map((text, i) => ({
        put: text || 'empty',
        values: [{ family: i % 2 === 0 ? 'f' : '=g', qualifier: text, value: text, ts: BigInt(i) }],
      })),
    );
    // These come last, because the reader leaves its fast path at the first of them.
    await table.put('üa', { 'f:q': Buffer.alloc(300_000) }, { ttl: 1e9 });
    await table.delete('üb');
    const { tables } = await store.backups.export(['odd'], '/out', { format, raw: true });
    const text = Buffer.from(await env.fs.readFile(`/out/${tables[0]!.files[0]!.path}`)).toString();
    const lines = (await rawCells(store, 'odd')).map(lineOf);
    expect(text.split('\n')).toEqual([...header, ...lines, '']);
    await store.backups.import('/out', { create: true, rename: { '': 'copy' } });
    expect((await rawCells(store, 'copy')).map(lineOf)).toEqual(lines);
  }),
);

async function importCsv(store: StoreConnection, env: Env, lines: string[]): Promise<string[]> {
  await env.fs.ensureFolder('/in');
  const file = await env.fs.open('/in/cells.csv', 'create');
  await file.write(Buffer.from([HEADER, ...lines].join('\n')), 0);
  await file.close();
  await store.backups.import('/in', { rename: { '': 't' } });
  return (await rawCells(store, 't')).map(csvOf);
}

test('lines that were edited are read among exported ones', () =>
  onStore(1, async (store, env) => {
    const lines = [
      'a,f,q,1,Put,1,',
      '',
      'b,f,q,9007199254740993,Put,"two\nlines"',
      'c,f,q,3.0,Put,é,',
    ];
    expect(await importCsv(store, env, lines)).toEqual([
      'a,f,q,1,Put,1,',
      'b,f,q,9007199254740993,Put,two\\x0Alines,',
      'c,f,q,3,Put,\\xC3\\xA9,',
    ]);
  }));

test.each([',f,q,1,Put,v,', 'r,f,q,,Put,v,', 'r,f,q,1,Put,"v"x,', 'r,f,q,1,Put,v,,x'])(
  'the bad line %s is refused with its number',
  (bad) =>
    onStore(1, async (store, env) => {
      const lines = [...Array.from({ length: 5000 }, (_, i) => `r${i},f,q,1,Put,v,`), bad, ''];
      await expect(importCsv(store, env, lines)).rejects.toThrow('/in/cells.csv:5002: ');
      expect(await store.table('t').count()).toBe(0);
    }),
);
