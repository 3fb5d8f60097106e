/**
 * The rules of the source tree that a type checker cannot hold: imports point down (docs/architecture.md), no cycles
 * between files, only `io` touches the outside world, only `client` and `server` touch sockets.
 */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

/** The wings from the bottom up, each with its folders from the bottom up. */
const WINGS: Readonly<Record<string, readonly string[]>> = {
  base: ['io', 'cell', 'codec', 'model', 'text', 'filter', 'mutation', 'front', 'records'],
  protocol: ['wire', 'client', 'budget', 'gateway'],
  storage: ['wal', 'hfile', 'manifest', 'rootdir', 'check', 'tso', 'region'],
  core: ['engine', 'txn', 'feed'],
  tools: ['work', 'backup', 'transfer', 'migration', 'tasks'],
  entry: ['embedded', 'server', 'shared', 'cli', 'testing', 'level'],
};
const LAYERS = Object.values(WINGS).flat();
/** The order inside a layer. A file at the top of such a layer has a place of its own. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  engine: [
    'logger.ts',
    'options.ts',
    'state',
    'watch',
    'commit',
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
    'index.ts',
  ],
  backup: ['common', 'storage', 'chain', 'create', 'manage', 'schedule', 'restore', 'index.ts'],
  transfer: ['formats', 'views', 'tables', 'snapshot', 'index.ts'],
  server: [
    'errors.ts',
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
    'extension',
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
    'server',
    'commands',
    'help_groups.ts',
    'run.ts',
    'program.ts',
    'main.ts',
  ],
};
/** A folder should have about 25 files at most; beyond this it needs sub-folders. */
const FILES_MAX = 27;
const SRC = path.resolve(import.meta.dirname, '../../src');

interface Import {
  readonly file: string;
  readonly target: string;
}

function sourceFiles(): string[] {
  return readdirSync(SRC, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => name.split(path.sep).join('/'));
}

const textOf = (file: string): string => readFileSync(path.join(SRC, file), 'utf8');

function importsOf(file: string): string[] {
  return [...textOf(file).matchAll(/(?:from|import\()\s*['"]([^'"]+)['"]/g)].map((m) => m[1]!);
}

function relativeImports(): Import[] {
  return sourceFiles().flatMap((file) =>
    importsOf(file)
      .filter((specifier) => specifier.startsWith('.'))
      .map((specifier) => ({ file, target: path.posix.join(path.posix.dirname(file), specifier) })),
  );
}

const inWing = (file: string): string[] =>
  file.split('/').slice(file.split('/')[0]! in WINGS ? 1 : 0);
const layerOf = (file: string): string => inWing(file)[0]!;
const partOf = (file: string): string => inWing(file)[1]!;
const codeOf = (file: string): string => textOf(file).replace(/\/\*[\s\S]*?\*\/|\/\/.*$/gm, '');

describe('layers', () => {
  test('every folder belongs to exactly one wing', () => {
    const folders = sourceFiles()
      .filter((name) => name.includes('/'))
      .map(layerOf);
    expect([...new Set(folders)].sort()).toEqual(LAYERS.toSorted());
  });

  test('imports point down, between wings and within them', () => {
    // Files at the top of src stand above all wings.
    const rankOf = (file: string): number =>
      file.includes('/') ? LAYERS.indexOf(layerOf(file)) : LAYERS.length;
    const upward = relativeImports()
      .filter(({ file, target }) => rankOf(target) > rankOf(file))
      // level is bundled apart, and uses the public entry as a program does.
      .filter(({ file, target }) => !(layerOf(file) === 'level' && target === 'index.ts'));
    expect(upward).toEqual([]);
  });

  test('the diagram of docs/architecture.md shows the wings', () => {
    const rows = [...textOf('../docs/architecture.md').matchAll(/^│ (\w+) +│ (.*?) +│/gm)];
    const drawn = rows.map(([, wing, folders]) => [wing, folders!.split(' ')]);
    expect(drawn.reverse()).toEqual(Object.entries(WINGS));
  });

  test('the put and the get of docs/architecture.md name methods that exist', () => {
    const step = /^\| \d \| `(\w+)#(\w+)` \| `(.*?)` \|/gm;
    const steps = [...textOf('../docs/architecture.md').matchAll(step)];
    expect(steps.length).toBeGreaterThan(10);
    const missing = steps.filter(
      ([, type, method, file]) =>
        !new RegExp(`class ${type}\\b[^]*\\n  (?:async )?#?${method}\\(`).test(codeOf(file!)),
    );
    expect(missing.map(([row]) => row)).toEqual([]);
  });

  test("every folder's index begins with a comment", () => {
    const indexes = sourceFiles().filter((file) => partOf(file) === 'index.ts');
    expect(indexes.filter((file) => !textOf(file).startsWith('/**'))).toEqual([]);
  });

  test.each(Object.entries(PARTS))('imports point down inside %s', (layer, parts) => {
    for (const file of sourceFiles().filter((name) => layerOf(name) === layer)) {
      expect(parts, file).toContain(partOf(file));
    }
    const upward = relativeImports()
      .filter(({ file, target }) => layerOf(file) === layer && layerOf(target) === layer)
      .filter(({ file, target }) => parts.indexOf(partOf(target)) > parts.indexOf(partOf(file)));
    expect(upward).toEqual([]);
  });

  test('no folder has more than about 25 files', () => {
    const counts = new Map<string, number>();
    for (const folder of sourceFiles().map((file) => path.posix.dirname(file))) {
      counts.set(folder, (counts.get(folder) ?? 0) + 1);
    }
    expect([...counts].filter(([, count]) => count > FILES_MAX)).toEqual([]);
  });

  test('only engine/install replaces versions and closes write barriers', () => {
    const changers = sourceFiles().filter((file) =>
      /\.(?:replaceVersion|closeGate)\(/.test(codeOf(file)),
    );
    expect(changers.sort()).toEqual([
      'core/engine/install/installer.ts',
      'core/engine/install/version_swap.ts',
    ]);
  });

  test("inside an open store, time comes from the oracle's guarded clock", () => {
    const files = sourceFiles().filter((file) =>
      ['region', 'engine', 'txn', 'feed', 'embedded'].includes(layerOf(file)),
    );
    // These name regions and date snapshots, or run before the oracle. Nothing expires by them.
    expect(files.filter((file) => /clock\)?\.nowMs\b/i.test(codeOf(file))).sort()).toEqual([
      'core/engine/admin/region_changes.ts',
      'core/engine/admin/table_edits.ts',
      'core/engine/admin/table_snapshots.ts',
      'core/engine/open/open.ts',
    ]);
  });

  test('txn, backup and transfer do not touch the stores of a region', () => {
    const stores =
      /\b(?:RegionVersion|formerStores|liveStore)\b|egions?(?:\[\w+\]!?)?\.(?:stores|current)\b/;
    const files = sourceFiles().filter((file) =>
      ['txn', 'backup', 'transfer'].includes(layerOf(file)),
    );
    expect(files.filter((file) => stores.test(codeOf(file)))).toEqual([]);
  });

  test('feed and migration reach the engine only through their hosts', () => {
    const files = sourceFiles().filter((file) => ['feed', 'migration'].includes(layerOf(file)));
    const wide = /\b(?:RegionServer|EmbeddedConnection)\b|\/engine\/(?!index\.ts)/;
    expect(files.filter((file) => wide.test(codeOf(file)))).toEqual([]);
  });

  test.each([
    {
      layers: 'wal hfile manifest check tso region engine txn feed',
      unknown: 'wire client budget gateway',
    },
    { layers: 'work', unknown: 'txn feed' },
    { layers: 'migration', unknown: 'backup transfer' },
  ])('$layers: no import of $unknown', ({ layers, unknown }) => {
    const found = relativeImports()
      .filter(({ file }) => layers.split(' ').includes(layerOf(file)))
      .filter(({ target }) => unknown.split(' ').includes(layerOf(target)));
    expect(found).toEqual([]);
  });

  test('server reaches the engine only through RegionService', () => {
    // Types that the service hands out, pure functions of them, and `openEngine` for the system tables.
    const allowed = `RegionService TableState PastHold ReadMoment PutGroup ResultBudget Logger
      EmbeddedConnection EmbeddedScanner Caller openEngine oneRowOf middleRow splitPolicyOf`.split(
      /\s+/,
    );
    for (const file of sourceFiles().filter((name) => layerOf(name) === 'server')) {
      const text = textOf(file).replace(/\/\*[\s\S]*?\*\/|\/\/.*$/gm, '');
      for (const [, names, target] of text.matchAll(
        /\{([^{}]*)\} from '[./]+\/core\/engine\/(.*)'/g,
      )) {
        expect(target, file).toBe('index.ts');
        for (const name of names!.match(/\w+/g)!) expect(allowed, file).toContain(name);
      }
      expect(text, file).not.toMatch(/(?:[cC]onnection\)?|[sS]tore)\.server\b/);
      expect(text, file).not.toMatch(
        /\{[^{}]*\bserver\b[^{}]*\}(?: = [\w.]*connection;|: \w*Connection\b)/,
      );
    }
  });

  test('level reaches the library only through its public entry', () => {
    const outside = relativeImports().filter(
      ({ file, target }) => layerOf(file) === 'level' && layerOf(target) !== 'level',
    );
    expect(new Set(outside.map(({ target }) => target))).toEqual(new Set(['index.ts']));
  });

  test('no cycles between files', () => {
    const edges = new Map<string, string[]>();
    for (const { file, target } of relativeImports()) {
      edges.set(file, [...(edges.get(file) ?? []), target]);
    }
    const done = new Set<string>();
    const visit = (file: string, trail: readonly string[]): void => {
      expect(trail, `cycle: ${[...trail, file].join(' -> ')}`).not.toContain(file);
      if (done.has(file)) return;
      for (const target of edges.get(file) ?? []) visit(target, [...trail, file]);
      done.add(file);
    };
    for (const file of sourceFiles()) visit(file, []);
  });

  test('only io touches files, clock, random and timers; only client and server touch sockets', () => {
    const outside =
      /node:fs|fs-extra|node:worker_threads|\bDate\.now\(|new Date\(\)|Math\.random\(|\bset(?:Timeout|Interval|Immediate)\(|performance\.now\(/;
    const sockets = /node:net|node:tls|node:http|fastify/;
    for (const file of sourceFiles()) {
      const text = codeOf(file);
      const layer = layerOf(file);
      if (layer !== 'io') expect(text, file).not.toMatch(outside);
      if (!['client', 'server', 'io'].includes(layer)) expect(text, file).not.toMatch(sockets);
    }
  });
});
