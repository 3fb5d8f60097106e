/** Columns named by text, which is compared as it is, against the same named by bytes. */
import { expect, test } from 'vitest';
import { openEngine } from '../../../../src/core/engine/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { splitColumn } from '../../../../src/base/model/index.ts';

test('a column is found by its text as by its bytes', async () => {
  const connection = await openEngine('/data', { env: memoryEnv() });
  await connection.admin.createTable({ name: 't', families: ['f', 'fa', 'g'] });
  const table = connection.table('t');
  const there = ['f:', 'f:a', 'f:ab', 'f::', 'f:a:b', 'f:é', 'fa:b', 'g:\u0100'];
  await table.put('row', Object.fromEntries(there.map((name) => [name, name])));
  const result = (await table.get('row'))!;
  for (const name of there) expect(result.text(name)).toBe(name);
  // The first has the characters that the bytes of é are.
  const others = [
    'f:Ã©',
    '',
    ':',
    'f',
    'fa',
    'fa:',
    'fab',
    'f;a',
    ':fa',
    'f:b',
    'g',
    'g:a',
    'fab:',
  ];
  for (const name of others) {
    const { family, qualifier } = splitColumn(name);
    expect(result.text(name), name).toBe(result.text([family, qualifier]));
  }
  await connection.close();
});
