/**
 * The only ways in which this tree may differ from a release's tests and manual. A correction edits
 * the outdated expectation, so the rest of its test or page still runs.
 */
import type { Release } from '../../release/fixture.ts';

/** Test files that import nothing internal, but do not stand for a user's program. */
export const NOT_PROGRAMS: readonly RegExp[] = [
  // They test the repository, its tools, or how its package is built.
  /\/(bench|sim|scripts|programs)\//,
  /\/(layers|ci|dockerfile|cases_doc|guarantees|manual|startup|installed)\./,
  // This tree's test/release has the same fixtures.
  /^test\/release\//,
  // They inspect the engine's files and memory.
  /\/(own_files|bounded_reads|reader_memory)\./,
];

/** Single tests of that kind, by their text. */
export const NOT_PROGRAM_TESTS: readonly RegExp[] = [
  // The engine behind a connection is no part of the API.
  /\b(db|store|connection)\.(server|engine)\b/,
  // Its BLOCK_SIZE_MAX is an internal namesake of the exported one.
  /the largest block can be read/,
  // They compare the manual with the repository.
  /every option of open is on the page|the links of \$page/,
];

interface Edit {
  readonly releases: readonly Release[];
  /** The end of the file's path, because folders differ between releases. */
  readonly file: string;
  /** The arguments of `String#replace`. */
  readonly was: string | RegExp;
  readonly now: string;
}

interface Correction {
  /** The corrected result, the lifted refusal or the addition. */
  readonly result: string;
  readonly edits: readonly Edit[];
}

export const CORRECTIONS: readonly Correction[] = [
  {
    result: 'In a declared table, a removed value no longer returns after a flush.',
    edits: [
      {
        was: "await table.delete('deleted', { ts });",
        now: "$& await table.put('live', { user: 'cy' });",
      },
      { was: "get('deleted')).toEqual({ user: 'ada' })", now: "get('deleted')).toEqual(null)" },
      { was: "expiry === 'value' ? { user: 'deleted' } : null", now: 'null' },
    ].map((edit) => ({ releases: ['0.6.0'], file: '/client/record_expiry.test.ts', ...edit })),
  },
  {
    result: "scan --typed writes a record's deadline.",
    edits: [
      {
        releases: ['0.6.0'],
        file: '/client/record_expiry.test.ts',
        was: "expect(file).not.toContain('expiry')",
        now: "expect(file).toContain(':expiry')",
      },
    ],
  },
  {
    result: 'Messages are reworded; error codes are unchanged.',
    edits: [
      { file: '/odd_descriptors.test.ts', was: 'is no number', now: 'is not a number' },
      { file: '/schema_parse.test.ts', was: 'is no number', now: 'is not a number' },
      { file: '/server/server.test.ts', was: 'is no address', now: 'is not an address' },
    ].map((edit) => ({ releases: ['0.1.0'], ...edit })),
  },
  {
    result: 'An error of a typed table quotes its key, and names the table.',
    edits: [
      {
        releases: ['0.1.0-2', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0'],
        file: '/node_habits.test.ts',
        was: 'f:b of row r',
        now: "f:b of row 'r' of table t",
      },
      {
        releases: ['0.5.0', '0.6.0', '0.7.0', '0.8.0'],
        file: '/row_codec.test.ts',
        was: /\(error\) => error.message(?=,$)/m,
        now: "$&.replace(' (table t)', '')",
      },
    ],
  },
  {
    result: 'The message for an unknown field says that the table has no such field.',
    edits: [
      {
        releases: ['0.4.0', '0.5.0'],
        file: '/declared_tables.test.ts',
        was: 'these have: euros',
        now: 'Its fields include euros',
      },
    ],
  },
  {
    result: 'A two-phase transaction maintains indexes, but cannot put a unique value.',
    edits: [
      {
        releases: ['0.5.0', '0.6.0'],
        file: '/indexes.test.ts',
        was: 'expect(opened.prepare()).rejects.toThrow(BYPASS)',
        now: "expect(opened.prepare()).rejects.toThrow('the index is unique')",
      },
    ],
  },
  {
    result: 'In a family of one version, the newest version of an indexed column can be deleted.',
    edits: [
      {
        releases: ['0.5.0'],
        file: '/front/indexes.test.ts',
        was: /.*\{ versions: \['d:owner'\] \}.*/,
        now: '',
      },
    ],
  },
  {
    result: 'mutateRows takes increments and appends.',
    edits: [
      {
        releases: ['0.1.0', '0.1.0-2', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0'],
        file: '/faults/arguments.test.ts',
        was: /\{\s*name: 'mutateRows with an increment',[^]*?puts and deletes',\s*\},/,
        now: '',
      },
    ],
  },
  {
    result: 'A transaction survives the loss of its connection during its first read.',
    edits: [
      {
        releases: ['0.1.0-2', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0'],
        file: '/client/cellar_server.test.ts',
        was: /proxy\.loseNextResponse\(\);\s*await tx\.get\('a'\);/,
        now: "await tx.get('b'); $&",
      },
    ],
  },
  {
    result: 'A part of the library that runs from the code cache is not in `require.cache`.',
    edits: [
      {
        releases: ['0.3.0', '0.4.0', '0.5.0', '0.6.0'],
        file: '/optional_env.test.ts',
        was: 'const options = { cwd: root,',
        now: "$& env: { ...process.env, CELLAR_BUNDLE: 'off' },",
      },
    ],
  },
  {
    result: 'Backups go to s3:// URLs. Other URLs are still refused.',
    edits: [{ releases: ['0.3.0'], file: '/schedule/option.test.ts', was: 's3://', now: 'gs://' }],
  },
  {
    result:
      "A test's driver imports an internal module, which has moved. The package never exported it.",
    edits: [
      {
        releases: ['0.1.0', '0.1.0-2', '0.2.0', '0.3.0', '0.4.0', '0.5.0'],
        file: '/backup_driver.mjs',
        was: /dist\/(backup|transfer)\//,
        now: 'dist/tools/transfer/',
      },
      {
        releases: ['0.1.0', '0.1.0-2', '0.2.0', '0.3.0', '0.4.0', '0.5.0'],
        file: '/exactly_once_task.mjs',
        was: /'client\//g,
        now: "'protocol/client/",
      },
      {
        releases: ['0.5.0'],
        file: '/memstore_memory.test.ts',
        was: 'dist/region/',
        now: 'dist/storage/region/',
      },
    ],
  },
  {
    result: 'A scan takes a prefix together with a start or stop.',
    edits: [
      {
        releases: ['0.1.0'],
        file: '/read_spec.test.ts',
        was: /.*prefix and start or stop exclude.*/,
        now: '',
      },
    ],
  },
  {
    result: 'The settings of families and tables include FILE_LAYOUT and COMPACTION_ENABLED.',
    edits: [
      { was: 'inMemory: false,', now: '$& hasHBaseLayout: false,' },
      { was: 'changeBefore: false,', now: '$& compactionEnabled: true,' },
    ].map((edit) => ({ releases: ['0.1.0', '0.1.0-2'], file: '/schema_parse.test.ts', ...edit })),
  },
  {
    result: 'An interrupted first backup removes the folder that it made.',
    edits: [
      {
        releases: ['0.1.0', '0.1.0-2'],
        file: '/interrupt.test.ts',
        was: /expect\(await listBackups\(env, backups\)\).*/,
        now: 'await expect.poll(() => existsSync(backups), { timeout: 30_000 }).toBe(false);',
      },
    ],
  },
  {
    result: 'An embedded store has further members that only its own process can use.',
    edits: [
      {
        releases: ['0.1.0-2'],
        file: '/cellar_server.test.ts',
        was: "'service',",
        now: "$& 'leasedPins', 'commitOf', 'followRows',",
      },
      {
        releases: ['0.1.0-2', '0.2.0'],
        file: '/cellar_server.test.ts',
        was: "'leasedPins',",
        now: "$& 'backupSchedule',",
      },
      {
        releases: ['0.1.0-2', '0.2.0', '0.3.0', '0.4.0'],
        file: '/cellar_server.test.ts',
        was: /'server',(\s*'service',[^\]]*)'recovery',/,
        now: "'engine',$1'server', 'recovery',",
      },
    ],
  },
  {
    result: 'The holder of a shared folder starts the backups that a later caller asks for.',
    edits: [
      {
        releases: ['0.3.0'],
        file: '/process/backup/schedule.test.ts',
        was: "await expect(openShared(data, { backup: { to } })).rejects.toThrow('its holder takes none');",
        now: 'await (await openShared(data, { backup: { to } })).close();',
      },
    ],
  },
  {
    result: 'The result of a scan with a WhileMatchFilter no longer depends on its page size.',
    edits: [
      {
        releases: ['0.1.0', '0.1.0-2', '0.2.0'],
        file: '/region_filters.test.ts',
        was: "{}, 1)).toEqual(['b1'",
        now: "$&, 'c1', 'd1'",
      },
    ],
  },
  {
    result: 'Codecs accept undefined, holes, boxed values, and strings and bigints as bytes again.',
    edits: [
      { was: '  [undefined],', now: '' },
      { was: 'constantFrom(null, undefined,', now: 'constantFrom(null,' },
      { was: 'withSparseArray: true,', now: '' },
      { was: 'withBoxedValues: true', now: "withBoxedValues: name !== 'json'" },
      {
        was: 'kept++;',
        now: "if (name === 'bytes' && /string|bigint/.test(typeof value)) return true; $&",
      },
    ].map((edit) => ({ releases: ['0.3.0'], file: '/typed_table.test.ts', ...edit })),
  },
  {
    result:
      'The later write wins: a delete no longer hides a later put of its batch or transaction.',
    edits: [
      {
        releases: ['0.1.0', '0.1.0-2', '0.2.0', '0.3.0'],
        file: '/batch_time.test.ts',
        was: '([DELETE, PUT])).toBe(false)',
        now: '([DELETE, PUT])).toBe(true)',
      },
      {
        releases: ['0.3.0'],
        file: '/client/records.test.ts',
        was: 'await table.transact(row, async (tx) => (tx.delete(row), tx.put(row, A)));',
        // mutateRow keeps HBase's result, and the warning.
        now: `$& expect(await read(row)).toEqual(A);
          await table.mutateRow(row, [{ delete: row }, { put: row, values: A }]);`,
      },
    ],
  },
  {
    result: 'A process with other V8 flags gets a code cache of its own, not one that V8 refuses.',
    edits: [
      {
        releases: ['0.7.0'],
        file: '/code_cache.test.ts',
        was: '// V8 refuses code that was made under other flags.',
        now: "await runTest({ flags: ['--no-opt'] });",
      },
    ],
  },
  {
    result: "After a fixture's first test, a dropped seed may be a clean-up, so it only warns.",
    edits: [
      {
        releases: ['0.8.0'],
        file: '/testing/layer.test.ts',
        was: 'await expect(file.reset()).rejects.toThrow(/rows of table t',
        now: 'if (i > 0) await file.reset(); else $&',
      },
    ],
  },
];
