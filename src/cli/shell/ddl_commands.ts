/** The shell's commands on tables and namespaces. */
import { toStringBinary } from '../../base/cell/index.ts';
import { patternOf } from '../../base/model/admin_arguments.ts';
import {
  IllegalArgumentException,
  describeLines,
  whileDisabled,
  withoutEntries,
} from '../../base/model/index.ts';
import { readSplitKeys } from '../options/split_file.ts';
import { META_TABLE } from './meta_table.ts';
import { TableReference, inspect, textOf } from './ruby/index.ts';
import { alterSpec, createSpec } from './table_arguments.ts';
import {
  hashArgument,
  requireArgumentCount,
  textArgument,
  type ShellArguments,
  type ShellCommand,
  type ShellSession,
} from './session.ts';

const TABLES = 'tables';
const NAMESPACES = 'namespaces';

/** Returns a command whose only argument is a table. */
function onTable(
  name: string,
  usage: string,
  run: (session: ShellSession, table: string) => ReturnType<ShellCommand['run']>,
): ShellCommand {
  return {
    name,
    group: TABLES,
    usage,
    run(session, args) {
      requireArgumentCount(args, 1, 1);
      return run(session, textArgument(args, 0, 'table'));
    },
  };
}

const create: ShellCommand = {
  name: 'create',
  group: TABLES,
  usage:
    "create 't', 'f'\ncreate 't', {NAME => 'f', VERSIONS => 3, TTL => '1 DAY'}, 'g'\ncreate 't', 'f', SPLITS => ['g', 'p']\ncreate 't', 'f', {NUMREGIONS => 8, SPLITALGO => 'HexStringSplit'}",
  async run({ store, printer, io }, args) {
    const table = textArgument(args, 0, 'table');
    await store.admin.createTable(await readSplitKeys(createSpec(table, args.slice(1)), io.env.fs));
    printer.either({ created: true, table }, `Created table ${table}`);
    return new TableReference(table);
  },
};

const alter: ShellCommand = {
  name: 'alter',
  group: TABLES,
  usage:
    "alter 't', NAME => 'f', VERSIONS => 5\nalter 't', {NAME => 'g', METHOD => 'delete'}\nalter 't', 'delete' => 'g'\nalter 't', READONLY => true\nalter 't', METHOD => 'table_att_unset', NAME => 'READONLY'",
  async run({ store, printer }, args) {
    const table = textArgument(args, 0, 'table');
    if (args.length < 2) throw new IllegalArgumentException('nothing to alter');
    await store.admin.alterTable(alterSpec(table, args.slice(1)));
    printer.either({ altered: true, table }, 'Updating all regions with the new schema... done.');
  },
};

const describe = (name: string): ShellCommand =>
  onTable(name, `${name} 't'`, async ({ store, printer }, table) => {
    const description = withoutEntries(await store.admin.describeTable(table));
    const { enabled, attributes, configuration, families, splits } = description;
    printer.either({ table, enabled, attributes, configuration, families, splits }, [
      ...describeLines(description),
      `${families.length} row(s)`,
    ]);
  });

const list: ShellCommand = {
  name: 'list',
  group: TABLES,
  usage: "list\nlist 'ab.*'\nlist 'ns:.*'",
  async run({ store, printer }, args) {
    requireArgumentCount(args, 0, 1);
    const pattern = args.length === 0 ? {} : { pattern: textArgument(args, 0, 'pattern') };
    const tables = await store.admin.listTables(pattern);
    printer.either({ tables }, ['TABLE', ...tables, `${tables.length} row(s)`]);
    if (!printer.json) printer.line(`=> ${inspect(tables)}`);
    return tables;
  },
};

const answer = (
  name: string,
  ask: (session: ShellSession, table: string) => Promise<boolean>,
  text: (table: string, answer: boolean) => string,
): ShellCommand =>
  onTable(name, `${name} 't'`, async (session, table) => {
    const holds = await ask(session, table);
    session.printer.either({ [name]: holds, table }, text(table, holds));
    return holds;
  });

const truncate = (name: string, preserveSplits: boolean): ShellCommand =>
  onTable(name, `${name} 't'`, async ({ store: { admin }, printer }, table) => {
    await whileDisabled(admin, table, () => admin.truncateTable(table, { preserveSplits }));
    printer.either({ truncated: true, table }, `Truncated table ${table}`);
  });

const isEnabled = async ({ store }: ShellSession, table: string): Promise<boolean> =>
  table === META_TABLE || store.admin.isEnabled(table);

const createNamespace: ShellCommand = {
  name: 'create_namespace',
  group: NAMESPACES,
  usage: "create_namespace 'ns'\ncreate_namespace 'ns', {'owner' => 'me'}",
  async run({ store }, args) {
    requireArgumentCount(args, 1, 2);
    const attributes = [...hashArgument(args, 1)].map(
      ([key, value]) => [textOf(key), textOf(value)] as const,
    );
    const name = textArgument(args, 0, 'namespace');
    await store.admin.createNamespace(name, Object.fromEntries(attributes));
  },
};

const onNamespace = (
  name: string,
  run: (session: ShellSession, namespace: string) => Promise<void>,
): ShellCommand => ({
  name,
  group: NAMESPACES,
  usage: `${name} 'ns'`,
  async run(session, args) {
    requireArgumentCount(args, 1, 1);
    await run(session, textArgument(args, 0, 'namespace'));
  },
});

async function listNamespaces(
  { store, printer }: ShellSession,
  args: ShellArguments,
): Promise<void> {
  requireArgumentCount(args, 0, 1);
  const pattern = args.length === 0 ? '.*' : textArgument(args, 0, 'pattern');
  // Without the flag, a class such as `\p{L}` would match other names.
  const isListed = patternOf(pattern, 'u');
  const namespaces = (await store.admin.listNamespaces()).filter(isListed);
  printer.either({ namespaces }, ['NAMESPACE', ...namespaces, `${namespaces.length} row(s)`]);
}

export const DDL_COMMANDS: readonly ShellCommand[] = [
  create,
  alter,
  describe('describe'),
  describe('desc'),
  list,
  onTable('drop', "drop 't'   (which must be disabled)", ({ store }, table) =>
    store.admin.dropTable(table),
  ),
  onTable('disable', "disable 't'", async ({ store: { admin } }, table) => {
    if (await admin.isEnabled(table)) await admin.disableTable(table);
  }),
  onTable('enable', "enable 't'", async ({ store: { admin } }, table) => {
    if (!(await admin.isEnabled(table))) await admin.enableTable(table);
  }),
  truncate('truncate', false),
  truncate('truncate_preserve', true),
  onTable(
    'get_table',
    "t = get_table 't'\nt.scan LIMIT => 1",
    async (_, table) => new TableReference(table),
  ),
  onTable('get_splits', "get_splits 't'", async ({ store, printer }, table) => {
    const { splits } = await store.admin.describeTable(table);
    const keys = splits.slice(1);
    printer.either({ table, splits: keys }, [
      `Total number of splits = ${splits.length}`,
      ...keys.map((key) => printer.bytes(key)),
    ]);
    return keys.map((key) => toStringBinary(key));
  }),
  answer(
    'exists',
    async ({ store }, table) => table === META_TABLE || store.admin.tableExists(table),
    (table, exists) => `Table ${table} does ${exists ? '' : 'not '}exist`,
  ),
  answer('is_enabled', isEnabled, (_, holds) => String(holds)),
  answer(
    'is_disabled',
    async (session, table) => !(await isEnabled(session, table)),
    (_, holds) => String(holds),
  ),
  createNamespace,
  onNamespace('drop_namespace', ({ store }, name) => store.admin.dropNamespace(name)),
  onNamespace('list_namespace_tables', async ({ store, printer }, namespace) => {
    const tables = await store.admin.listTables({ namespace });
    const names = tables.map((table) => table.slice(table.indexOf(':') + 1));
    printer.either({ namespace, tables }, ['TABLE', ...names, `${tables.length} row(s)`]);
  }),
  {
    name: 'list_namespace',
    group: NAMESPACES,
    usage: "list_namespace\nlist_namespace 'ab.*'",
    run: listNamespaces,
  },
];
