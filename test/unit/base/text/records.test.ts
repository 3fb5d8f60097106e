import { describe, expect, test } from 'vitest';
import {
  TextReader,
  readRecords,
  type Dialect,
  type TextRecord,
} from '../../../../src/base/text/index.ts';

const CSV: Dialect = {
  separator: ',',
  quotes: true,
  trim: false,
  crEndsLine: false,
  charset: 'utf8',
};
const TSV: Dialect = { ...CSV, separator: '\t', quotes: false };

async function parse(
  text: string | Uint8Array,
  format = CSV,
  chunk = Infinity,
  lengthMax?: number,
) {
  const bytes = Buffer.from(text as Uint8Array);
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += chunk) chunks.push(bytes.subarray(at, at + chunk));
  const blocks = new TextReader(chunks, { name: 'f', encoding: 'bytes' }).blocks();
  const records: TextRecord[] = [];
  for await (const batch of readRecords(blocks, format, lengthMax)) records.push(...batch);
  return records.map(({ line, fields, fault }) =>
    fault === null ? [line, ...fields] : [line, { fault }],
  );
}

const CASES: { name: string; text: string | Uint8Array; format?: typeof CSV; want: unknown }[] = [
  { name: 'nothing', text: '', want: [] },
  {
    name: 'plain',
    text: 'a,b\nc,d\n',
    want: [
      [1, 'a', 'b'],
      [2, 'c', 'd'],
    ],
  },
  {
    name: 'no last line end',
    text: 'a,b\nc,d',
    want: [
      [1, 'a', 'b'],
      [2, 'c', 'd'],
    ],
  },
  {
    name: 'CR LF',
    text: 'a,b\r\nc,"d"\r\n',
    want: [
      [1, 'a', 'b'],
      [2, 'c', 'd'],
    ],
  },
  { name: 'CR at the very end', text: 'a,"b"\r', want: [[1, 'a', 'b']] },
  { name: 'BOM', text: '\ufeffa,b\n', want: [[1, 'a', 'b']] },
  { name: 'BOM alone', text: '\ufeff', want: [] },
  { name: 'BOM before a quote', text: '\ufeff"a",b\n', want: [[1, 'a', 'b']] },
  {
    name: 'empty lines',
    text: '\n\r\na\n\nb\n',
    want: [
      [3, 'a'],
      [5, 'b'],
    ],
  },
  { name: 'an empty quoted field alone is an empty line', text: '""\na', want: [[2, 'a']] },
  {
    name: 'empty fields',
    text: ',\n,,\n',
    want: [
      [1, '', ''],
      [2, '', '', ''],
    ],
  },
  { name: 'empty last field without line end', text: 'a,', want: [[1, 'a', '']] },
  { name: 'empty field after a quoted one', text: '"a",', want: [[1, 'a', '']] },
  {
    name: 'quoted then more lines',
    text: '"a",\n"b",\n',
    want: [
      [1, 'a', ''],
      [2, 'b', ''],
    ],
  },
  { name: 'quotes', text: '"a,b","c""d","",e"f\n', want: [[1, 'a,b', 'c"d', '', 'e"f']] },
  {
    name: 'only quotes',
    text: '""""\n""""""\n',
    want: [
      [1, '"'],
      [2, '""'],
    ],
  },
  {
    name: 'lines within quotes',
    text: '"a\nb\r\nc",d\ne\n',
    want: [
      [1, 'a\nb\r\nc', 'd'],
      [4, 'e'],
    ],
  },
  {
    name: 'text after a quote',
    text: 'a\n"b"c,d\ne\n',
    want: [
      [1, 'a'],
      [2, { fault: 'text follows a closing quote' }],
      [3, 'e'],
    ],
  },
  {
    name: 'CR after a quote',
    text: '"b"\rc\n',
    want: [[1, { fault: 'text follows a closing quote' }]],
  },
  {
    name: 'a quote that is not closed',
    text: 'a\n"b\nc\nd',
    want: [
      [1, 'a'],
      [2, { fault: 'quote is not closed' }],
      [3, 'c'],
      [4, 'd'],
    ],
  },
  { name: 'tabs: quotes are text', text: '"a\t,b"\n', format: TSV, want: [[1, '"a', ',b"']] },
  {
    name: 'every line end, in and out of quotes',
    text: 'a,"b\rc"\rd,e\r\n\r"f"x\rg,5\'11"\nh,"i"\r',
    format: { ...CSV, crEndsLine: true },
    want: [
      [1, 'a', 'b\rc'],
      [3, 'd', 'e'],
      [5, { fault: 'text follows a closing quote' }],
      [6, 'g', '5\'11"'],
      [7, 'h', 'i'],
    ],
  },
  {
    name: 'spaces are trimmed outside quotes only',
    text: 'voilà , " b, " ,c\n d , e and more text\n',
    format: { ...CSV, trim: true },
    want: [
      [1, 'voilà', ' b, ', 'c'],
      [2, 'd', 'e and more text'],
    ],
  },
  { name: 'UTF-8', text: 'é,"日本"\n', want: [[1, 'é', '日本']] },
];

describe('separated fields', () => {
  test.each(CASES)('$name, cut anywhere', async ({ text, format, want }) => {
    const length = Buffer.from(text as Uint8Array).length;
    for (let chunk = 1; chunk <= length + 1; chunk++) {
      expect(await parse(text, format, chunk), `${chunk}`).toEqual(want);
    }
  });

  test('bytes that are no UTF-8 stay as they are', async () => {
    const bytes = Buffer.from([0xff, 0x2c, 0x22, 0x00, 0xfe, 0x22, 0x0a]);
    expect(await parse(bytes, { ...CSV, charset: 'latin1' })).toEqual([[1, '\xff', '\0\xfe']]);
  });

  test('a quote that swallows the file is given up, and reading goes on', async () => {
    const records = await parse(`"a\n${'b\n'.repeat(100)}`, CSV, 8, 50);
    expect(records).toEqual([
      [1, { fault: 'record is longer than 50 bytes' }],
      ...Array.from({ length: 100 }, (_, i) => [i + 2, 'b']),
    ]);
  });
});
