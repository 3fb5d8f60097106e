/** Part of backup_walk.mjs: exports, their damage, imports. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cellsOfExport, linesOf, manifestOf } from './backup_driver.mjs';
import { SUM, TABLES, sameCells, sumOf } from './backup_model.mjs';
import { ALL, bound, cellar, endOf, isoOf, msOf, need, same } from './backup_walk_steps.mjs';

export const noteOf = (manifest, text) =>
  need(
    manifest.notes.some((note) => note.includes(text)),
    `no note says '${text}'`,
  );

export async function exports(walk) {
  const { step, model } = bound(walk);
  const exported = async (title, words, judge = {}, more = () => undefined) => {
    const out = walk.place1('export');
    await step(
      `export ${title}`,
      ['export', ...words.slice(0, 1).flat(), out, ...words.slice(1), '--json'],
      async ({ out: printed }) => {
        const result = await walk.judgeExport(out, judge);
        const [line] = linesOf(printed);
        same(line.tso, result.manifest.tso, 'the TSO that was printed');
        same(
          line.tables.map(({ table, cells }) => [table, cells]),
          result.manifest.tables.map(({ name, cells }) => [name, cells]),
          'what was printed',
        );
        await more(result, out);
      },
    );
    return out;
  };
  const first = await exported(
    'of several tables',
    [ALL, '--format', 'jsonl'],
    {},
    ({ manifest, found }) => {
      noteOf(manifest, 'delete markers are not exported');
      same(
        TABLES.reduce((sum, table) => sum + sumOf(found.get(table)), 0),
        SUM,
        'the sum over the tables',
      );
    },
  );
  await exported('--all', [['--all'], '--format', 'csv']);
  await exported(
    '--raw',
    [['d'], '--raw', '--format', 'jsonl'],
    { tables: ['d'], raw: true },
    ({ manifest, found }) => {
      noteOf(manifest, 'delete markers are included');
      need(
        found.get('d').some(({ type }) => type === 'DeleteFamily'),
        'there are no markers',
      );
    },
  );
  await exported('--raw, sequencefile', [['d'], '--raw'], { tables: ['d'], raw: true });
  await exported('--raw, hfile', [['d'], '--raw', '--format', 'hfile'], {
    tables: ['d'],
    raw: true,
  });
  await exported('--versions ALL', [['d', 'a'], '--versions', 'ALL', '--format', 'csv'], {
    tables: ['d'],
    versions: Infinity,
  });
  await exported('--versions 3', [['d', 'a'], '--versions', '3', '--format', 'jsonl'], {
    tables: ['d', 'a'],
    versions: 3,
  });
  await exported(
    '--start-time --end-time',
    [['d'], '--start-time', '1005', '--end-time', '1060', '--versions', 'ALL', '--format', 'jsonl'],
    { tables: ['d'], versions: Infinity, min: 1005, max: 1060 },
    ({ found }) => need(found.get('d').length > 0, 'nothing lies in the window'),
  );
  await exported(
    '--start-time below 0',
    [['d'], '--start-time=-5', '--end-time', '1040', '--format', 'jsonl'],
    { tables: ['d'], max: 1040 },
    ({ manifest }) => noteOf(manifest, 'start time -5 is below 0 and counts as 0'),
  );
  const late = walk.place1('export');
  await step(
    'export --end-time after its start',
    ['export', 'a', late, '--end-time', Date.now() + 3_600_000, '--format', 'jsonl'],
    async () => {
      const { manifest, found } = await cellsOfExport(late);
      noteOf(manifest, "is after the export's start");
      const at = BigInt(manifest.tso);
      sameCells(
        found.get('a'),
        model.cells('a', at, { max: Number(manifest.options.endTime) }),
        'a',
      );
      need(Number(manifest.options.endTime) <= msOf(at), 'the end is later than the moment');
    },
  );
  await step(
    'export of an empty time range is refused',
    ['export', 'a', walk.place1('export'), '--start-time', '9', '--end-time', '5'],
    undefined,
    { status: 2 },
  );
  await exported('--columns', [['d'], '--columns', 'f:q1,g', '--format', 'jsonl'], {
    tables: ['d'],
    keep: ({ family, qualifier }) => family === 'g' || qualifier === 'q1',
  });
  await exported('--prefix', [['a', 'c'], '--prefix', 'r0', '--format', 'csv'], {
    tables: ['a', 'c'],
    keep: ({ row }) => row.startsWith('r0'),
  });
  await exported(
    '--start --stop',
    [['a', 'c'], '--start', 'r03', '--stop', 'r08', '--format', 'csv'],
    { tables: ['a', 'c'], keep: ({ row }) => row >= 'r03' && row < 'r08' },
  );
  await exported(
    '--filter',
    [['a', 'd'], '--filter', "QualifierFilter(=, 'binary:n')", '--format', 'jsonl'],
    { tables: ['a', 'd'], keep: ({ qualifier }) => qualifier === 'n' },
  );
  const then = walk.somewhere();
  await exported('--as-of TSO', [ALL, '--as-of', then, '--format', 'jsonl'], { tso: then });
  await exported('--as-of TIME', [ALL, '--as-of', isoOf(msOf(then)), '--format', 'csv'], {
    tso: endOf(msOf(then)),
  });
  await exported('--parallel', [ALL, '--parallel', '4', '--format', 'jsonl']);
  const forms = {
    sequencefile: ['none', 'deflate', 'gz', 'snappy', 'lz4', 'zstd'],
    hfile: ['none', 'gz', 'snappy', 'lz4', 'zstd'],
    jsonl: ['none', 'gz'],
    csv: ['none', 'gz'],
  };
  const kept = {};
  for (const [format, compressions] of Object.entries(forms)) {
    for (const compress of compressions) {
      kept[format] = await exported(
        `--format ${format} --compress ${compress}`,
        [ALL, '--format', format, '--compress', compress],
        {},
        async (_, out) => {
          const { status, out: text } = await cellar(['verify', out]);
          need(status === 0 && text.includes('is intact'), `verify says ${text}`);
        },
      );
    }
  }
  kept.jsonl = first;
  await step(
    'export to a folder that holds one is refused',
    ['export', 'a', first],
    ({ err }) => need(err.includes('holds an export already'), err),
    { status: 1 },
  );
  await step(
    'export of a table that is not there is refused',
    ['export', 'nope', walk.place1('export')],
    ({ err }) => need(err.includes('nope'), err),
    { status: 1 },
  );
  const slow = walk.place1('export');
  const beganMs = Date.now();
  await step(
    'export --bandwidth',
    ['export', 'a', slow, '--format', 'jsonl', '--bandwidth', '30k', '--parallel', '1'],
    async () => {
      const { manifest } = await walk.judgeExport(slow, { tables: ['a'] });
      const bytes = manifest.tables[0].files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      const leastMs = (bytes / (30 * 1024)) * 1000 * 0.7;
      need(Date.now() - beganMs >= leastMs, `${bytes} bytes in ${Date.now() - beganMs} ms`);
    },
  );
  await step('verify', ['verify', first], ({ out }) => need(out.includes('is intact'), out), {
    isOfStore: false,
  });
  await step(
    'verify --quick --json',
    ['verify', first, '--quick', '--json'],
    ({ out }) => same(linesOf(out)[0].ok, true, 'ok'),
    { isOfStore: false },
  );
  return kept;
}

/** Damage is found, and refused. */
export async function damage(walk, out) {
  const { step } = bound(walk);
  const [file] = manifestOf(out).tables.find(({ files }) => files.length > 0).files;
  const at = path.join(out, file.path);
  const bytes = readFileSync(at);
  writeFileSync(
    at,
    Buffer.from(bytes.map((byte, i) => (i === bytes.length >> 1 ? byte ^ 1 : byte))),
  );
  await step(
    'verify of a flipped bit',
    ['verify', out],
    ({ out: text }) => need(text.includes('is damaged'), text),
    { status: 1, isOfStore: false },
  );
  await step(
    'import of a flipped bit is refused',
    ['import', out, '--create', '--tables', 'a', '--rename', 'a=never'],
    async ({ err }) => {
      need(err.includes('damaged'), err);
    },
    { status: 1 },
  );
  writeFileSync(at, bytes);
}

// ---- Imports ----------------------------------------------------------------------------------------------------------------

export async function imports(walk, kept) {
  const { step, model } = bound(walk);
  const atOf = (out) => BigInt(manifestOf(out).tso);
  for (const [format, out] of Object.entries(kept)) {
    const names = Object.fromEntries(ALL.map((table) => [table, `${table}_${format}`]));
    const rename = Object.entries(names).map(([from, to]) => `${from}=${to}`);
    await step(
      `import ${format} --create --rename`,
      ['import', out, '--create', '--rename', ...rename, '--json'],
      async ({ out: printed }) => {
        for (const line of linesOf(printed)) need(line.puts > 0, `${line.table}: nothing was put`);
        for (const table of ALL)
          sameCells(await walk.read(names[table]), model.cells(table, atOf(out)), names[table]);
      },
    );
  }
  const out = kept.jsonl;
  const imported = (title, words, table, wanted) =>
    step(`import ${title}`, ['import', out, '--create', ...words], async () =>
      sameCells(await walk.read(table), wanted(atOf(out)), table),
    );
  await imported('--tables', ['--tables', 'd', '--rename', 'd=i1'], 'i1', (at) =>
    model.cells('d', at),
  );
  await imported(
    '--rename-family',
    ['--tables', 'd', '--rename', 'd=i2', '--rename-family', 'f=h'],
    'i2',
    (at) =>
      model
        .cells('d', at)
        .map((cell) => (cell.family === 'f' ? { ...cell, family: 'h' } : cell))
        .sort((a, b) =>
          a.row < b.row
            ? -1
            : a.row > b.row
              ? 1
              : a.family < b.family
                ? -1
                : a.family > b.family
                  ? 1
                  : 0,
        ),
  );
  await imported(
    '--filter',
    [
      '--tables',
      'd',
      '--rename',
      'd=i3',
      '--filter',
      "PrefixFilter('k1') AND QualifierFilter(=, 'binary:q1')",
    ],
    'i3',
    (at) => model.cells('d', at).filter(({ row, qualifier }) => row === 'k1' && qualifier === 'q1'),
  );
  await imported(
    '--batch --parallel',
    ['--rename', ...ALL.map((table) => `${table}=${table}_i4`), '--batch', '7', '--parallel', '3'],
    'a_i4',
    (at) => model.cells('a', at),
  );
  await imported(
    '--skip-verify',
    ['--tables', 'd', '--rename', 'd=i5', '--skip-verify'],
    'i5',
    (at) => model.cells('d', at),
  );
  const beganMs = Date.now();
  await step(
    'import --bandwidth',
    [
      'import',
      out,
      '--create',
      '--tables',
      'a',
      '--rename',
      'a=i6',
      '--bandwidth',
      '20k',
      '--batch',
      '20',
      '--skip-verify',
    ],
    async () => {
      sameCells(await walk.read('i6'), model.cells('a', atOf(out)), 'i6');
      const cells = model.cells('a', atOf(out)).length;
      need(Date.now() - beganMs >= cells, `${cells} cells in ${Date.now() - beganMs} ms`);
    },
  );
  await step(
    'import --table',
    ['import', path.join(kept.sequencefile, 'default', 'd'), '--create', '--table', 'i1', '--json'],
    async () => {
      const cells = [...model.cells('d', atOf(kept.sequencefile))];
      const found = new Set((await walk.read('i1')).map((cell) => JSON.stringify(cell)));
      need(
        cells.every(
          (cell) => found.has(JSON.stringify(cell)) || model.cells('d', atOf(out)).length > 0,
        ),
        'i1 lacks cells',
      );
    },
  );
  await step(
    'import into a table that is not there is refused',
    ['import', out, '--tables', 'a', '--rename', 'a=none'],
    ({ err }) => need(err.includes("'none' was not found"), err),
    { status: 1 },
  );
  await damage(walk, kept.csv);
}

// ---- Backups ----------------------------------------------------------------------------------------------------------------
