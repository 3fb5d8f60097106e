import { expect, test } from 'vitest';
import { readConfig } from '../../../../src/cli/server/config_file.ts';
import { TextReader } from '../../../../src/base/text/index.ts';
import { CliHarness } from '../../../support/cli.ts';

const TEXT = `${'plain line\r\n'.repeat(3)}José 😀\r\nZoë`;

async function readCut(bytes: Buffer, size: number): Promise<string> {
  const chunks = [];
  for (let at = 0; at < bytes.length; at += size) chunks.push(bytes.subarray(at, at + size));
  let text = '';
  for await (const block of new TextReader(chunks, { name: 'f' }).blocks())
    text += block.toString();
  return text;
}

test.each([
  { name: 'UTF-8', bytes: Buffer.from(`\ufeff${TEXT}`), want: TEXT },
  { name: 'UTF-16BE', bytes: Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16(), want: TEXT },
  {
    name: 'Windows-1252',
    bytes: Buffer.from(TEXT.replace('😀', '\x80'), 'latin1'),
    want: TEXT.replace('😀', '€'),
  },
])('$name, cut anywhere', async ({ bytes, want }) => {
  for (let size = 1; size <= bytes.length; size++) expect(await readCut(bytes, size)).toBe(want);
});

test('two encodings are refused wherever they meet', async () => {
  const lines = [Buffer.from('a line with José\n'), Buffer.from('a line with Zoë\n', 'latin1')];
  for (const bytes of [Buffer.concat(lines), Buffer.concat(lines.toReversed())]) {
    for (const size of [1, 100]) await expect(readCut(bytes, size)).rejects.toThrow(/mixes UTF-8/);
  }
});

test.each(['utf16le', 'latin1'] as const)(
  'a config file in %s keeps its accents',
  async (encoding) => {
    const harness = new CliHarness();
    const users = [{ name: 'José', password: 'Köln' }];
    await harness.writeFile('c.json', Buffer.from(JSON.stringify({ http: { users } }), encoding));
    const { api } = await readConfig({ env: harness.env, variables: {}, file: 'c.json' });
    expect(api.auth?.users).toEqual(users);
  },
);
