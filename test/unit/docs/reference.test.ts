/** The generated parts of the manual are what the code says. REWRITE=1 writes them. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Command, Option } from 'commander';
import { expect, test } from 'vitest';
import { CONNECTION_GROUP } from '../../../src/cli/targets/connect_options.ts';
import { CliContext, type CliIo } from '../../../src/cli/runtime/context.ts';
import { programOf } from '../../../src/cli/run.ts';
import { processHost } from '../../../src/cli/server/serve.ts';
import { KNOBS } from '../../../src/embedded/knobs.ts';
import { OPEN_OPTIONS } from '../../../src/embedded/named_options.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { FAMILY_ATTRIBUTES, TABLE_ATTRIBUTES } from '../../../src/base/model/index.ts';
import { ROUTES } from '../../../src/server/http/routes.ts';
import { ROOT, textOf } from '../../support/pages.ts';

const code = (text: string): string => `\`${text}\``;

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replaceAll('\n', ' ')).join(' | ')} |\n`;
  return [head, head.map(() => '---'), ...rows].map(line).join('');
}

const UNITS: Record<string, Record<string, number>> = {
  bytes: { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 },
};

function defaultOf(setting: { default: unknown; unit: string }): string {
  const { default: value, unit } = setting;
  if (value === null) return '';
  if (typeof value !== 'number') return code(value as string);
  const larger = Object.entries(UNITS[unit] ?? {}).find(([, size]) => value && value % size === 0);
  if (larger !== undefined) return `${value / larger[1]} ${larger[0]}`;
  return `${value.toLocaleString('en')} ${unit}`.trim();
}

const options = (): string =>
  table(
    ['option', 'setting', 'default', 'meaning'],
    OPEN_OPTIONS.map((one) => [code(one.option), code(one.name), defaultOf(one), one.what]),
  );

const knobs = (): string =>
  table(
    ['setting', 'default', 'live', 'meaning'],
    KNOBS.map((one) => [
      code(one.name),
      defaultOf(one),
      one.changeable ? 'yes' : 'no',
      one.masterOnly ? `${one.what}; master-only` : one.what,
    ]),
  );

function routes(): string {
  const rows = Object.entries(ROUTES)
    .filter(([route]) => !route.includes(' /console/'))
    .map(([route, { summary, access }]) => [code(route), summary, access]);
  return table(['route', 'does', 'access'], rows);
}

/** Options that all these commands have are listed once, under the heading. */
const SHARED_OPTIONS = {
  'Read options': ['get', 'scan', 'count', 'explain'],
  'Scan options': ['scan', 'count', 'explain'],
};

/** Each of these is explained once, and only named by the commands in which it has that meaning. */
const RECURRING_OPTIONS = {
  put: ['--durability'],
  scan: ['--format', '--typed', '--as', '--where', '--index'],
  import: ['--bandwidth', '--rename'],
  push: ['--tables', '--cluster-user'],
  verify: ['--quick'],
  fork: ['--without-transactions'],
  serve: [
    '--thrift-port',
    '--thrift2-port',
    '--rest-port',
    '--request-memory-bytes',
    '--log-level',
  ],
  gateway: ['--listen-tls-cert', '--listen-tls-key', '--listen-tls-client-ca'],
};

/** Returns whether a flag of `serve` stands for an option of `open`, which settings.md lists. */
const isSetting = (flag: Option): boolean =>
  OPEN_OPTIONS.some(({ option }) => option === flag.attributeName());
const SETTING_FLAGS =
  'Each [setting of `open`](settings.md#options-of-open) is also a flag, such as `--memstore-bytes 256m`. One that is on by default is turned off as in `--no-auto-compact`.';

function commands(): string {
  const env = memoryEnv();
  const serveHost = processHost(env, () => Promise.reject(new Error('nothing is served here')));
  const silent = { writeOut() {}, writeErr() {}, outputError() {} };
  const program = programOf(new CliContext({ env, serveHost } as CliIo), [], silent);
  const help = program.createHelp();
  const optionTable = (list: Option[]): string =>
    list.length === 0
      ? ''
      : `\n${table(
          ['option', 'meaning'],
          list.map((option) => [code(option.flags), help.optionDescription(option)]),
        )}`;
  const ownOptions = (command: Command): Option[] =>
    command.options.filter(
      (option) => !option.hidden && option.helpGroupHeading !== CONNECTION_GROUP,
    );
  const named = (name: string): Command => program.commands.find((one) => one.name() === name)!;
  const isIn = (list: Option[], option: Option): boolean =>
    list.some((one) => optionTable([one]) === optionTable([option]));
  const groups: { heading: string; names: string[]; list: Option[] }[] = [];
  for (const [heading, names] of Object.entries(SHARED_OPTIONS)) {
    const list = ownOptions(named(names[0]!))
      .filter((option) => names.every((name) => isIn(ownOptions(named(name)), option)))
      .filter((option) => !groups.some((group) => isIn(group.list, option)));
    groups.push({ heading, names, list });
  }
  const recurring = Object.entries(RECURRING_OPTIONS).flatMap(([name, flags]) =>
    flags.map((flag) => named(name).options.find(({ long }) => long === flag)!),
  );
  const settingFlags = ownOptions(named('serve')).filter(isSetting);
  expect(new Set(settingFlags.map((flag) => flag.attributeName())).size).toBe(OPEN_OPTIONS.length);
  const section = (command: Command, name: string): string => {
    const below = command.commands.map((one) => section(one, `${name} ${one.name()}`)).join('');
    if (below !== '' && ownOptions(command).length === 0) return below;
    const taken = groups.filter(({ names }) => names.includes(name));
    const own = ownOptions(command).filter(
      (one) => !settingFlags.includes(one) && !taken.some(({ list }) => isIn(list, one)),
    );
    const links = taken
      .map(({ heading }) => heading.toLowerCase())
      .map((heading) => `the [${heading}](#${heading.replace(' ', '-')})`)
      .concat(own.filter((one) => isIn(recurring, one)).map((one) => code(one.long!)));
    const takes = links.length === 0 ? '' : ` Takes ${new Intl.ListFormat('en-GB').format(links)}.`;
    const settings = name === 'serve' ? ` ${SETTING_FLAGS}` : '';
    const usage = command.usage().replace('[options]', '').replace('[command]', '').trim();
    const text = command.description().replace(/^./, (letter) => letter.toUpperCase());
    const rest = optionTable(own.filter((one) => !isIn(recurring, one)));
    return `\n### ${code(`${name} ${usage}`.trim())}\n\n${text}.${takes}${settings}\n${rest}${below}`;
  };
  const shared = named('scan').options.filter(
    (option) => option.helpGroupHeading === CONNECTION_GROUP,
  );
  let text = `\n## Common options\n${optionTable([...program.options, ...shared])}`;
  for (const { heading, list } of groups) text += `\n### ${heading}\n${optionTable(list)}`;
  text += `\n### Options of several commands\n${optionTable(recurring)}`;
  for (const heading of new Set(program.commands.map((command) => command.helpGroup()))) {
    text += `\n## ${heading.replace(':', '')}\n`;
    for (const command of program.commands.filter((one) => one.helpGroup() === heading)) {
      text += section(command, command.name());
    }
  }
  return text;
}

/** What the engine does with each attribute. A new attribute must be added here. */
const HONOURED = {
  VERSIONS: 'versions that a column keeps',
  MIN_VERSIONS: 'versions that outlive the TTL',
  TTL: 'seconds for which a cell lives',
  KEEP_DELETED_CELLS: '`TRUE` or `TTL` keeps deleted cells for reads by time range',
  NEW_VERSION_BEHAVIOR: 'a delete hides only earlier writes',
  BLOOMFILTER: '`NONE`, `ROW`, `ROWCOL` or `ROWPREFIX_FIXED_LENGTH`',
  IN_MEMORY: 'the cache prefers its blocks',
  COMPRESSION: '`GZ`, `SNAPPY`, `LZ4` or `ZSTD`',
  DATA_BLOCK_ENCODING: '`PREFIX`, `DIFF`, `FAST_DIFF` or `ROW_INDEX_V1`',
  BLOCKSIZE: 'bytes after which a block ends',
  FILE_LAYOUT:
    '* `CELLAR`, as when unset, or `HBASE`: [exactly](how-storage-works.md#store-files) that encoding and block size',
  DURABILITY: 'see [Durability](concepts.md#durability); * of a family',
  STORE_FILE_SYNC: '* whether a flush waits for its sync',
  CHANGE_BEFORE: '* logs old rows for [the feed](changes.md#formats)',
  READONLY: 'refuses writes',
  MAX_FILESIZE: 'bytes at which a region splits',
  MEMSTORE_FLUSHSIZE: 'only sets the sizes of the first splits',
  SPLIT_POLICY: "one of HBase's own policies",
  COMPACTION_ENABLED: 'whether compactions run, even requested ones',
  SPLIT_ENABLED: 'whether regions split',
  MERGE_ENABLED: 'whether regions merge',
  REGION_REPLICATION: 'each replica is the region itself',
  NORMALIZATION_ENABLED: 'whether the normalizer splits and merges',
  NORMALIZER_TARGET_REGION_COUNT: "the normalizer's target",
  NORMALIZER_TARGET_REGION_SIZE_MB: 'the same, by size',
};
const IGNORED = `INDEX_BLOCK_ENCODING REPLICATION_SCOPE BLOCKCACHE CACHE_DATA_ON_WRITE
  CACHE_INDEX_ON_WRITE CACHE_BLOOMS_ON_WRITE EVICT_BLOCKS_ON_CLOSE PREFETCH_BLOCKS_ON_OPEN
  COMPRESS_TAGS COMPRESSION_COMPACT COMPRESSION_COMPACT_MAJOR COMPRESSION_COMPACT_MINOR
  DFS_REPLICATION STORAGE_POLICY IN_MEMORY_COMPACTION IS_MOB MOB_THRESHOLD
  MOB_COMPACT_PARTITION_POLICY ENCRYPTION_KEY FLUSH_POLICY REGION_MEMSTORE_REPLICATION PRIORITY
  IS_META OWNER ERASURE_CODING_POLICY`.split(/\s+/);

function attributes(): string {
  const all = [
    ...FAMILY_ATTRIBUTES.map((one) => ({ ...one, of: 'family' })),
    ...TABLE_ATTRIBUTES.map((one) => ({ ...one, of: 'table' })),
  ];
  expect([...Object.keys(HONOURED), ...IGNORED, 'ENCRYPTION'].sort()).toEqual(
    [...new Set(all.map(({ name }) => name))].sort(),
  );
  const rows = Object.entries(HONOURED).map(([name, meaning]) => {
    const found = all.filter((one) => one.name === name);
    const initial = name === 'TTL' ? 'FOREVER' : (found.at(-1)!.default ?? '');
    return [code(name), found.length > 1 ? 'both' : found[0]!.of, initial, meaning];
  });
  const ignored = IGNORED.toSorted().map(code).join(' ');
  return `${table(['attribute', 'of', 'default', 'meaning'], rows)}
\`ENCRYPTION\` is refused. These are stored and reported, and have no other effect: ${ignored}.`;
}

test.each([
  { page: 'docs/differences.md', name: 'attributes', generate: attributes },
  { page: 'docs/settings.md', name: 'options', generate: options },
  { page: 'docs/settings.md', name: 'knobs', generate: knobs },
  { page: 'docs/reference.md', name: 'routes', generate: routes },
  { page: 'docs/commands.md', name: 'commands', generate: commands },
])('the $name of $page are current', ({ page, name, generate }) => {
  const part = new RegExp(`(?<=<!-- generated: ${name} -->\n)[^]*?(?=<!-- /generated -->)`);
  const wanted = `\n${generate().trim()}\n\n`;
  if (process.env['REWRITE'] === '1') {
    writeFileSync(
      path.join(ROOT, page),
      textOf(page).replace(part, () => wanted),
    );
  }
  expect(part.exec(textOf(page))?.[0]).toBe(wanted);
});
