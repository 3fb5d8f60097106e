/**
 * The rules of the source tree that a type checker cannot hold (docs/architecture.md, "Layers").
 *
 * A rule must not pass because its subject was moved or renamed. So each one selects its files and
 * imports through the helpers below, which fail if a folder, a part or a pattern matches nothing.
 */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

/** The floors from the bottom up. A wing has folders, also from the bottom up. */
const FLOORS: Readonly<Record<string, readonly string[]>> = {
  io: [],
  base: ['cell', 'codec', 'model', 'text', 'filter', 'mutation', 'calls'],
  records: [],
  protocol: ['hbase', 'cellar'],
  storage: ['wal', 'hfile', 'manifest', 'rootdir', 'check', 'tso', 'region'],
  core: ['engine', 'two_phase', 'feed'],
  client: [],
  tools: ['common', 'backup', 'export', 'migration', 'tasks'],
};
/** The entries lie directly in src, above all floors. */
const ENTRIES = ['embedded', 'server', 'multiprocess', 'open.ts', 'cli', 'testing', 'level'];
/** The paths of all layers, from the bottom up. */
const LAYERS = [
  ...Object.entries(FLOORS).flatMap(([floor, folders]) =>
    folders.length === 0 ? floor : folders.map((name) => `${floor}/${name}`),
  ),
  ...ENTRIES,
];
/** These files stand above all layers. */
const TOP_FILES = ['index.ts'];
/** The order inside a layer. A file at the top of such a layer has a place of its own. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  'core/engine': [
    'logger.ts',
    'options.ts',
    'state',
    'watch',
    'commit',
    'pages',
    'read',
    'write',
    'install',
    'background',
    'maintenance',
    'admin',
    'process_memory.ts',
    'hosts.ts',
    'region_server.ts',
    'region_service.ts',
    'open',
    'transact',
    'api',
    'load',
    'index.ts',
  ],
  'tools/backup': ['storage', 'chain', 'create', 'manage', 'schedule', 'restore', 'index.ts'],
  'tools/export': ['formats', 'views', 'tables', 'snapshot', 'index.ts'],
  server: [
    'errors.ts',
    'memory',
    'net',
    'access',
    'metrics',
    'rpc',
    'callbacks',
    'meta',
    'master',
    'admin',
    'registry',
    'zookeeper',
    'http',
    'cellar',
    'gateway',
    'tso',
    'start',
    'local',
    'index.ts',
  ],
  cli: [
    'runtime',
    'options',
    'results',
    'targets',
    'load',
    'shell',
    'demo',
    'bench',
    'server',
    'commands',
    'help_groups.ts',
    'run.ts',
    'program.ts',
    'main.ts',
  ],
};
const SRC = path.resolve(import.meta.dirname, '../../src');

interface Import {
  readonly file: string;
  readonly target: string;
}

const FILES = readdirSync(SRC, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.ts'))
  .map((name) => name.split(path.sep).join('/'))
  .sort();

const textOf = (file: string): string => readFileSync(path.join(SRC, file), 'utf8');
const CODE = new Map(
  FILES.map((file) => [file, textOf(file).replace(/\/\*[\s\S]*?\*\/|\/\/.*$/gm, '')]),
);
const codeOf = (file: string): string => CODE.get(file) ?? expect.fail(`no file is ${file}`);

const IMPORTS: readonly Import[] = FILES.flatMap((file) =>
  [...textOf(file).matchAll(/(?:from|import\(?)\s*['"](\.[^'"]*)['"]/g)].map(([, specifier]) => ({
    file,
    target: path.posix.join(path.posix.dirname(file), specifier!),
  })),
);

const isIn = (file: string, place: string): boolean => `${file}/`.startsWith(`${place}/`);

function nonEmpty<T>(found: T[], what: string): T[] {
  if (found.length === 0) expect.fail(`the rule is out of date: there is no ${what}`);
  return found;
}

/** Returns the files at or under these paths. Fails if a path has none. */
function filesIn(...places: readonly string[]): string[] {
  return places.flatMap((place) =>
    nonEmpty(
      FILES.filter((file) => isIn(file, place)),
      `file in ${place}`,
    ),
  );
}

/** Returns all files but those of `filesIn`. */
function filesOutside(...places: readonly string[]): string[] {
  const inside = new Set(filesIn(...places));
  return FILES.filter((file) => !inside.has(file));
}

/** Returns the relative imports of the files under these paths. Fails if a path has none. */
function importsIn(...places: readonly string[]): Import[] {
  return places.flatMap((place) =>
    nonEmpty(
      IMPORTS.filter(({ file }) => isIn(file, place)),
      `import in ${place}`,
    ),
  );
}

/** Returns the files whose code matches a pattern. Fails if a pattern matches nowhere in src. */
function matching(files: readonly string[], ...patterns: readonly RegExp[]): string[] {
  const found = patterns.flatMap((pattern) =>
    nonEmpty(
      FILES.filter((file) => pattern.test(codeOf(file))),
      `match of ${pattern}`,
    ),
  );
  return files.filter((file) => found.includes(file)).sort();
}

/** Returns the imports that lead from one of these paths to a later one. */
function upward(imports: readonly Import[], order: readonly string[]): Import[] {
  const ranks = new Map(order.flatMap((place, rank) => filesIn(place).map((file) => [file, rank])));
  const inside = imports.filter(({ target }) => ranks.has(target));
  return nonEmpty(inside, `import among ${order.join(', ')}`).filter(
    ({ file, target }) => ranks.get(target)! > ranks.get(file)!,
  );
}

/** Returns the files of the engine that the files under these paths import. */
function engineFilesUsedBy(...places: readonly string[]): string[] {
  const targets = new Set(importsIn(...places).map(({ target }) => target));
  return filesIn('core/engine').filter((file) => targets.has(file));
}

describe('layers', () => {
  test('every file is in a layer, and every layer is in its wing', () => {
    expect(filesOutside(...LAYERS)).toEqual(TOP_FILES);
  });

  test('every relative import leads to a source file', () => {
    expect(importsIn(...LAYERS, ...TOP_FILES).filter(({ target }) => !CODE.has(target))).toEqual(
      [],
    );
  });

  test('imports point down, between wings and within them', () => {
    const found = upward(importsIn(...LAYERS), [...LAYERS, ...TOP_FILES])
      // level is bundled apart, and uses the public entry as a program does.
      .filter(({ file, target }) => !(isIn(file, 'level') && target === 'index.ts'));
    expect(found).toEqual([]);
  });

  test('the diagram of docs/architecture.md shows the tree', () => {
    const [, tree] = /^src\/\n([^`]*)\n```/m.exec(textOf('../docs/architecture.md'))!;
    // A row's description follows its folders, after at least three spaces.
    const drawn = tree!.split('\n').map((row) => row.replace(/(.*\S) {3,}.*/, '$1').match(/\S+/g));
    expect(drawn.reverse()).toEqual([
      ...Object.entries(FLOORS).map(([floor, folders]) => [`${floor}/`, ...folders]),
      ENTRIES.map((name) => (name.endsWith('.ts') ? name : `${name}/`)),
    ]);
  });

  test('the put and the get of docs/architecture.md name methods that exist', () => {
    const step = /^\| \d \| `(\w+)#(\w+)` \| `(.*?)` \|/gm;
    const steps = [...textOf('../docs/architecture.md').matchAll(step)];
    expect(steps.length).toBeGreaterThan(10);
    const missing = steps.filter(
      ([, type, method, file]) =>
        !new RegExp(`class ${type}\\b[^]*\\n  (?:async |readonly )?#?${method}[(:<]`).test(
          codeOf(file!),
        ),
    );
    expect(missing.map(([row]) => row)).toEqual([]);
  });

  test.each(Object.entries(PARTS))('imports point down inside %s', (layer, parts) => {
    const order = parts.map((part) => `${layer}/${part}`);
    expect(filesIn(layer)).toEqual(filesIn(...order).sort());
    expect(upward(importsIn(layer), order)).toEqual([]);
  });

  test('only engine/install replaces versions and closes write barriers', () => {
    expect(matching(FILES, /\.replaceVersion\(/, /\.closeGate\(/)).toEqual([
      'core/engine/install/installer.ts',
      'core/engine/install/version_swap.ts',
    ]);
  });

  test("inside an open store, time comes from the oracle's guarded clock", () => {
    const files = filesIn('storage/region', 'core', 'embedded');
    // These name regions and date snapshots, or run before the oracle. Nothing expires by them.
    expect(matching(files, /clock\)?\.nowMs\b/i)).toEqual([
      'core/engine/admin/region_changes.ts',
      'core/engine/admin/table_edits.ts',
      'core/engine/admin/table_snapshots.ts',
      'core/engine/open/open.ts',
    ]);
  });

  test('two_phase, backup and export do not touch the stores of a region', () => {
    const stores = [
      /\bRegionVersion\b/,
      /\bformerStores\b/,
      /\bliveStore\b/,
      /egions?(?:\[\w+\]!?)?\.stores\b/,
      /egions?(?:\[\w+\]!?)?\.current\b/,
    ];
    expect(matching(filesIn('core/two_phase', 'tools/backup', 'tools/export'), ...stores)).toEqual(
      [],
    );
  });

  test('feed and migration reach the engine only through their hosts', () => {
    const wide = [/\bRegionServer\b/, /\bEmbeddedConnection\b/];
    expect(matching(filesIn('core/feed', 'tools/migration'), ...wide)).toEqual([]);
    expect(engineFilesUsedBy('core/feed', 'tools/migration')).toEqual(['core/engine/index.ts']);
  });

  test.each([
    // HBase's folders contain its protobuf messages.
    { layers: ['storage', 'core'], except: ['storage/rootdir'], unknown: ['protocol'] },
    { layers: ['tools/common'], except: [], unknown: ['core/two_phase', 'core/feed'] },
    { layers: ['tools/migration'], except: [], unknown: ['tools/backup', 'tools/export'] },
  ])('$layers: no import of $unknown', ({ layers, except, unknown }) => {
    const targets = new Set(filesIn(...unknown));
    const importers = importsIn(...layers)
      .filter(({ target }) => targets.has(target))
      .map(({ file }) => except.find((place) => isIn(file, place)) ?? file);
    expect([...new Set(importers)]).toEqual(except);
  });

  test('server reaches the engine only through RegionService', () => {
    // Types that the service hands out, pure functions of them, and `openEngine` for the system tables.
    const allowed = `RegionService TableState PastHold ReadMoment PutGroup ResultBudget Logger
      EmbeddedConnection EmbeddedScanner Caller GroupCommitter openEngine oneRowOf middleRow`.split(
      /\s+/,
    );
    const files = filesIn('server');
    expect(engineFilesUsedBy('server')).toEqual(['core/engine/index.ts']);
    const names = files
      .flatMap((file) => [...codeOf(file).matchAll(/\{([^{}]*)\} from '[./]+\/core\/engine\//g)])
      .flatMap(([, list]) => list!.match(/\w+/g)!);
    expect(new Set(names)).toEqual(new Set(allowed));

    const members = codeOf('core/engine/api/connection.ts').matchAll(
      /^ {2}(?:readonly|get) (\w+)(?:\(\))?: RegionServer\b/gm,
    );
    expect([...members].map(([, name]) => name)).toEqual(['engine']);
    const reaches = [
      /(?:[cC]onnection\)?|[sS]tore)\.engine\b/,
      /\{[^{}]*\bengine\b[^{}]*\}(?: = [\w.#]*connection;|: \w*Connection\b)/,
    ];
    // This file passes the engine on to `exportSnapshot`.
    expect(matching(files, ...reaches)).toEqual(['server/access/cluster_files.ts']);
    expect(codeOf('server/access/cluster_files.ts')).not.toMatch(/\bserver\b/);
  });

  test('level reaches the library only through its public entry', () => {
    const outside = importsIn('level').filter(({ target }) => !isIn(target, 'level'));
    expect(new Set(outside.map(({ target }) => target))).toEqual(new Set(['index.ts']));
  });

  test('typed tables make their own calls through an OwnTable', () => {
    const files = filesIn('records');
    const opening = matching(files, /\bdb\.table\(/).map((file) => file.split('/').at(-1));
    // The first opens the table that the program gets.
    expect(opening).toEqual(['declare_table.ts', 'own_table.ts']);
  });

  test('only two files know how the promises of a transaction are watched', () => {
    const users = IMPORTS.filter(({ target }) => target === 'base/calls/watched_promise.ts');
    expect(new Set(users.map(({ file }) => file))).toEqual(
      new Set(['base/calls/named_rejection.ts', 'base/calls/operation_list.ts']),
    );
  });

  test('no cycles between files', () => {
    const edges = new Map<string, string[]>();
    for (const { file, target } of importsIn(...LAYERS, ...TOP_FILES)) {
      edges.set(file, [...(edges.get(file) ?? []), target]);
    }
    const done = new Set<string>();
    const visit = (file: string, trail: readonly string[]): void => {
      expect(trail, `cycle: ${[...trail, file].join(' -> ')}`).not.toContain(file);
      if (done.has(file)) return;
      for (const target of edges.get(file) ?? []) visit(target, [...trail, file]);
      done.add(file);
    };
    for (const file of FILES) visit(file, []);
  });

  test('only io touches files, workers, the clock, randomness and timers', () => {
    const outside = [
      /node:fs/,
      /fs-extra/,
      /node:worker_threads/,
      // Not even io uses the last two, so they cannot have patterns of their own.
      /\bDate\.now\(|new Date\(\)|Math\.random\(/,
      /\bset(?:Timeout|Interval|Immediate)\(/,
      /performance\.now\(/,
    ];
    expect(matching(filesOutside('io'), ...outside)).toEqual([]);
  });

  test('a module exports the functions that workers look up in it by name', () => {
    const jobs = FILES.flatMap((file) =>
      Array.from(
        codeOf(file).matchAll(/module: import\.meta\.url,\s+name: '(\w+)'/g),
        ([, name]) => ({ file, name }),
      ),
    );
    const hidden = nonEmpty(jobs, 'job').filter(
      ({ file, name }) => !new RegExp(`export (async )?function ${name}\\(`).test(codeOf(file)),
    );
    expect(hidden).toEqual([]);
  });

  test('only io, client and server touch sockets', () => {
    const files = filesOutside('io', 'client', 'server');
    expect(matching(files, /node:net/, /node:tls/, /node:http/, /fastify/)).toEqual([]);
  });
});
