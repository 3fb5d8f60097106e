/** Descriptors that pass the checks, and that files or the manifest could not follow. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import { BLOCK_SIZE_MAX } from '../../../../../src/storage/hfile/block.ts';
import { familySettings, parseTable, tableSettings } from '../../../../../src/base/model/index.ts';

const UNCHECKED = { 'hbase.table.sanity.checks': 'false' };

test.each(['0', '4000000000'])('the largest block can be read, with cells of %s', (size) => {
  const configuration = { ...UNCHECKED, 'hbase.server.keyvalue.maxsize': size };
  const table = parseTable({
    name: 't',
    families: [{ name: 'f', BLOCKSIZE: '1 GB' }],
    configuration,
  });
  const { blockSizeBytes } = familySettings(table.families[0]!);
  expect(blockSizeBytes + tableSettings(table).maxCellSizeBytes).toBeLessThan(BLOCK_SIZE_MAX);
});

test.each(['-100000', '9999999999999999999'])(
  'a family with BLOCKSIZE %s can be flushed',
  async (BLOCKSIZE) => {
    await using store = await openEmbedded();
    const families = [{ name: 'f', METADATA: { BLOCKSIZE } }];
    await store.admin.createTable({ name: 't', families, configuration: UNCHECKED });
    await store.table('t').put('r', { 'f:q': 'v' });
    await store.admin.flush('t');
    expect((await store.table('t').get('r'))?.text('f:q')).toBe('v');
  },
);

test.each([
  ...['VERSIONS', 'MIN_VERSIONS', 'TTL', 'BLOCKSIZE'].map((name) => ({ name, ofFamily: true })),
  ...['MAX_FILESIZE', 'MEMSTORE_FLUSHSIZE'].map((name) => ({ name, ofFamily: false })),
])('without sanity checks, too, $name must be a number', ({ name, ofFamily }) => {
  const raw = { METADATA: { [name]: 'many' } };
  const families = [{ name: 'f', ...(ofFamily ? raw : {}) }];
  const spec = { name: 't', families, configuration: UNCHECKED, ...(ofFamily ? {} : raw) };
  expect(() => parseTable(spec)).toThrow(new RegExp(`^${name} of .* is not a number: 'many'`));
});

test.each([{ a: '\ud800' }, { '\ud800': 'a' }])(
  'half a surrogate pair is refused: %j',
  async (texts) => {
    await using store = await openEmbedded();
    const made = store.admin.createTable({ name: 't', families: ['f'], METADATA: texts });
    await expect(made).rejects.toMatchObject({ code: 'IllegalArgumentException' });
    const named = store.admin.createNamespace('n', texts);
    await expect(named).rejects.toMatchObject({ code: 'IllegalArgumentException' });
    await store.admin.createTable({ name: 't', families: ['f'] });
  },
);
