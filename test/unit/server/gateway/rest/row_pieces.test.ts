/** A large CellSet is parsed in pieces, which must read as the whole does. */
import { expect, test } from 'vitest';
import { parseJson } from '../../../../../src/server/gateway/rest/formats/json.ts';
import { CELL_SET, VALUES_MAX } from '../../../../../src/server/gateway/rest/formats/messages.ts';
import {
  PIECE_BYTES,
  jsonPieces,
  xmlPieces,
} from '../../../../../src/server/gateway/rest/formats/row_pieces.ts';
import { parseXml } from '../../../../../src/server/gateway/rest/formats/xml.ts';
import { JSON_TYPE, startRest } from './support.ts';

const LONG = 'A'.repeat(PIECE_BYTES / 4);
const times = <T>(make: (index: number) => T): T[] => Array.from({ length: 12 }, (_, i) => make(i));
const parsed = (text: string) => JSON.parse(text) as { Row: unknown[] };

test.each([0, 2])('JSON with an indent of %d is cut between rows only', (indent) => {
  const Row = times((i) => ({ key: `${i}"},{\\`, Cell: [{ $: LONG }, { $: `é]},{${LONG}` }] }));
  const pieces = [...jsonPieces(Buffer.from(JSON.stringify({ Row }, null, indent)))];
  expect(pieces).toHaveLength(6);
  expect(pieces.flatMap((text) => parsed(text).Row)).toEqual(Row);
});

test.each([',]}', ',,{}]}', '],{}]}', '{}]}', ',{}]', ',{"'])(
  'JSON that ends in %s stays malformed',
  (tail) => {
    const body = Buffer.from(`{"Row":[{"key":"${LONG.repeat(5)}"}${tail}`);
    expect(() => [...jsonPieces(body)].map(parsed)).toThrow(SyntaxError);
  },
);

test.each([
  ['', 4],
  [`<!-- ${LONG}</Row> -->`, 1],
  [`<![CDATA[${LONG}</Row>]]>`, 1],
])('XML has the same rows in pieces (%#)', async (between, count) => {
  const rows = times((i) => `<Row key="${i}"><Cell>${LONG}</Cell></Row>${between}`);
  const text = `<?xml version="1.0"?>\n<CellSet a="é">${rows.join('\n')}</CellSet>`;
  const rowsOf = async (piece: string) => (await parseXml(CELL_SET, piece, { count: 0 }))['Row'];
  const pieces = [...xmlPieces(Buffer.from(text))];
  expect(pieces).toHaveLength(count);
  expect((await Promise.all(pieces.map(rowsOf))).flat()).toEqual(await rowsOf(text));
});

test('the values of all pieces count together', () => {
  const seen = { count: VALUES_MAX - 4 };
  expect(parseJson('[1,2,3]', seen)).toEqual([1, 2, 3]);
  expect(() => parseJson('[1,2,3]', seen)).toThrow('more than 400000 values');
});

test('a put in pieces writes all rows, or none if its last piece is malformed', async () => {
  await using s = await startRest();
  const Row = times((i) => ({ key: btoa(`r${i}`), Cell: [{ column: btoa('f:a'), $: LONG }] }));
  const text = `\ufeff${JSON.stringify({ Row })}`;
  const put = (body: string) => s.send('PUT /t/rows', body, { 'content-type': JSON_TYPE });
  expect((await put(text.slice(0, -1))).status).toBe(500);
  expect(await s.table.count()).toBe(0);
  expect((await put(text)).status).toBe(200);
  expect(await s.table.count()).toBe(12);
});
