import { expect, test } from 'vitest';
import { readConfig } from '../../../../src/cli/server/config_file.ts';
import { TextReader } from '../../../../src/base/text/index.ts';
import { CliHarness } from '../../../support/cli.ts';

const TEXT = `${'plain line\r\n'.repeat(3)}José 😀\r\nZoë`;

async function readCut(bytes: Buffer, size: number, options = {}): Promise<string> {
  const chunks = [];
  for (let at = 0; at < bytes.length; at += size) chunks.push(bytes.subarray(at, at + size));
  let text = '';
  for await (const block of new TextReader(chunks, { name: 'f', ...options }).blocks())
    text += block.toString();
  return text;
}

test.each([
  { name: 'UTF-8', bytes: Buffer.from(`\ufeff${TEXT}`), want: TEXT },
  { name: 'UTF-16BE', bytes: Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16(), want: TEXT },
  { name: 'UTF-32LE', bytes: Buffer.from('fffe0000e900000000f60100', 'hex'), want: 'é😀' },
  { name: 'named UTF-8', options: { encoding: 'utf-8' }, bytes: Buffer.from('a\0'), want: 'a\0' },
  {
    name: 'Windows-1252',
    options: { encoding: 'windows-1252' },
    bytes: Buffer.from(TEXT.replace('😀', '\x80'), 'latin1'),
    want: TEXT.replace('😀', '€'),
  },
])('$name, cut anywhere', async ({ bytes, want, options }) => {
  for (let size = 1; size <= bytes.length; size++)
    expect(await readCut(bytes, size, options)).toBe(want);
});

const latin1 = (text: string) => Buffer.from(text, 'latin1');
const utf16 = (text: string) => Buffer.from(text, 'utf16le');

test.each([
  ['Windows-1250', latin1('id\r\n\r\nMicha\xb3\r\nx'), 'line 3 of f is not UTF-8'],
  ['Mac Roman with CR', latin1('id\rname\rJos\x8e\rx'), 'line 3 of f is not UTF-8'],
  ['a cut character', Buffer.from('name\nJosé').subarray(0, -1), 'line 2 of f is not UTF-8'],
  ['UTF-16LE without a mark', utf16('id,name\nu1,Ann\n'), 'line 1 of f has zero bytes'],
  ['UTF-16BE without a mark', utf16('id,é\nu1,Ann\n').swap16(), 'line 1 of f has zero bytes'],
  ['appended UTF-16', Buffer.concat([latin1('id,name\n'), utf16('u1\n')]), 'line 2 of f has zero'],
])('%s is refused with its line, cut anywhere', async (_, bytes, want) => {
  for (let size = 1; size <= bytes.length; size++)
    await expect(readCut(bytes, size)).rejects.toThrow(new RegExp(`^${want}.*: save it as UTF-8`));
});

test('a config file keeps its accents, or is refused', async () => {
  const harness = new CliHarness();
  const users = [{ name: 'José', password: 'Köln' }];
  const text = JSON.stringify({ http: { users } });
  const read = (file: string) => readConfig({ env: harness.env, variables: {}, file });
  await harness.writeFile('marked.json', utf16(`\ufeff${text}`));
  expect((await read('marked.json')).api.auth?.users).toEqual(users);
  await harness.writeFile('c.json', latin1(text));
  await expect(read('c.json')).rejects.toThrow('line 1 of c.json is not UTF-8: save it as UTF-8');
});

test('a flag is no remedy for a text with a mark', async () => {
  const options = { flag: '--encoding', encoding: 'windows-1252' };
  await expect(readCut(latin1('\xef\xbb\xbfid\nZo\xeb\n'), 99, options)).rejects.toThrow(
    /^line 2 of f is not UTF-8, although its byte order mark says so: save it as UTF-8$/,
  );
});

test('a byte that the named encoding lacks is refused with its line', async () => {
  await expect(readCut(latin1('id\n\x81\nx'), 99, { encoding: 'windows-1252' })).rejects.toThrow(
    'line 2 of f is cut off, or is not in windows-1252',
  );
});
