/**
 * Commands on tables: create, list, describe, alter, types, exists, drop, disable, enable and
 * truncate.
 */
import type { Command } from 'commander';
import { fromStringBinary } from '../../base/cell/index.ts';
import {
  ROW_KEY_NAME,
  NO_DECLARATION,
  TYPES_ATTRIBUTE,
  VALUE_TYPES,
  describeLines,
  hasUnreadableTypes,
  readColumnTypes,
  readSavedTypes,
  saveColumnTypes,
  splitKeysOf,
  toValueType,
  whileDisabled,
} from '../../base/model/index.ts';
import type {
  FamilySpec,
  PortableConnection,
  TableDescription,
  ValueType,
} from '../../base/model/index.ts';
import { removeTtl } from '../../records/index.ts';
import { parseDescription } from './table_description.ts';
import { EXIT_FAILED, UsageError, type CliContext } from '../runtime/context.ts';
import { describeRecords } from '../results/typed_description.ts';
import { readSplitKeys } from '../options/split_file.ts';
import { targetCommand, withStore } from '../targets/target.ts';
import type { TargetOptions } from '../targets/target.ts';
import { splitType } from '../options/value_types.ts';

const ATTRIBUTE_HELP = `
A family takes HBase's attributes after its name; the table's own come before the first family:
  cellar create t info VERSIONS=3 TTL='1 DAY' raw COMPRESSION=SNAPPY
  cellar create t DURABILITY=ASYNC_WAL SPLITS=g,p f CONFIGURATION.key=value
  cellar create t NUMREGIONS=8 SPLITALGO=HexStringSplit f
  cellar create t "{NAME => 'f', VERSIONS => 3}" SPLITS_FILE=keys.txt`;

const ALTER_HELP = `
Attributes not named stay as they are; an empty value takes one away; a family that is new is added:
  cellar alter t READONLY=true info VERSIONS=5 TTL=
  cellar alter t --delete raw`;

const TYPES_HELP = `
  cellar types t info:visits=long readings=double info:old=
A name is a column, a family or ${ROW_KEY_NAME}. An empty type removes one; the others stay.
The types are ${VALUE_TYPES.join(', ')}.
The console shows values by them, and so do get and scan on a terminal. put and load store numbers,
booleans and dates by them. The codecs and the key that a declared table has saved stay as they are,
and only --clear removes them.`;

/** Adds the commands to the program. */
export function addTableCommands(program: Command, context: CliContext): void {
  addCreate(program, context);
  addList(program, context);
  addDescribe(program, context);
  addAlter(program, context);
  addTypes(program, context);
  addExists(program, context);
  addDrop(program, context);
  addChange(program, context, 'disable', 'take a table out of service', (store, table) =>
    store.admin.disableTable(table),
  );
  addChange(program, context, 'enable', 'put a disabled table into service', (store, table) =>
    store.admin.enableTable(table),
  );
  addChange(program, context, 'truncate', 'empty a table, keeping its families', truncateTable);
}

/** Apache HBase truncates only a disabled table, and leaves it enabled. */
function truncateTable({ admin }: PortableConnection, table: string): Promise<void> {
  return whileDisabled(admin, table, () => admin.truncateTable(table));
}

function addCreate(program: Command, context: CliContext): void {
  targetCommand(program, 'create <TABLE> <FAMILY...>', 'writer')
    .description('create a table (and the data folder, if need be)')
    .addHelpText('after', ATTRIBUTE_HELP)
    .action(async (table: string, words: string[], _: unknown, command: Command) => {
      const spec = await readSplitKeys(parseDescription(table, words), context.io.env.fs);
      const regions = splitKeysOf(spec).length + 1;
      await withStore(
        context,
        command.optsWithGlobals<TargetOptions>(),
        async (store, printer) => {
          await store.admin.createTable(spec);
          printer.either({ created: true, table, regions }, `Created table ${table}`);
        },
        { mustExist: false },
      );
    });
}

function addList(program: Command, context: CliContext): void {
  targetCommand(program, 'list [PATTERN]', 'reader')
    .description('list tables; PATTERN is a regular expression over the whole name')
    .option('--namespace <NAME>', 'only tables of this namespace')
    .action(async (pattern: string | undefined, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<TargetOptions & { namespace?: string }>();
      await withStore(context, options, async (store, printer) => {
        const names = await store.admin.listTables({
          ...(options.namespace === undefined ? {} : { namespace: options.namespace }),
          ...(pattern === undefined ? {} : { pattern }),
        });
        for (const table of names) printer.either({ table }, table);
      });
    });
}

function addDescribe(program: Command, context: CliContext): void {
  targetCommand(program, 'describe <TABLE>', 'reader')
    .description('print a table, its families and attributes')
    .option('--typed', "show a typed table's key, fields and indexes, as on a terminal")
    .action(async (table: string, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<TargetOptions & { typed?: boolean }>();
      await withStore(context, flags, async (store, printer) => {
        const description = await store.admin.describeTable(table);
        const isTyped = flags.typed === true || printer.isForPerson;
        const records = isTyped ? describeRecords(description) : null;
        printer.either(
          { ...descriptionJson(description), ...records?.members },
          records?.lines ?? describeLines(description),
        );
      });
    });
}

function descriptionJson(description: TableDescription): Record<string, unknown> {
  const { name, enabled, attributes, configuration, families, splits } = description;
  return { table: name, enabled, attributes, configuration, families, splits };
}

interface AlterFlags {
  readonly delete?: string[];
  readonly removeTtl?: string[];
}

function addAlter(program: Command, context: CliContext): void {
  targetCommand(program, 'alter <TABLE> [FAMILY...]', 'writer')
    .description('change attributes of a table and its families, add and drop families')
    .option('--delete <FAMILY...>', 'families to drop')
    .option('--remove-ttl <FAMILY...>', "end a typed table's ttl, as ttl: Infinity does")
    .addHelpText('after', ALTER_HELP)
    .action(async (table: string, words: string[], _: unknown, command: Command) => {
      const options = command.optsWithGlobals<TargetOptions & AlterFlags>();
      const spec = parseDescription(table, words);
      const dropped: FamilySpec[] = (options.delete ?? []).map((name) => ({
        name,
        METHOD: 'delete',
      }));
      const hasChanges = words.length + dropped.length > 0;
      if (hasChanges === (options.removeTtl !== undefined))
        throw new UsageError(
          hasChanges ? '--remove-ttl takes no other change' : 'nothing to alter',
        );
      await withStore(context, options, async (store, printer) => {
        const families = [...(spec.families ?? []), ...dropped];
        if (hasChanges) await store.admin.alterTable({ ...spec, families });
        for (const family of options.removeTtl ?? []) await removeTtl(store, table, family);
        printer.either({ altered: true, table }, `Altered table ${table}`);
      });
    });
}

function addTypes(program: Command, context: CliContext): void {
  targetCommand(program, 'types <TABLE> [COLUMN=TYPE...]', (options, args) =>
    'clear' in options || args.length > 1 ? 'writing-reader' : 'reader',
  )
    .description("print or set the types of a table's columns")
    .option('--clear', 'remove all types')
    .addHelpText('after', TYPES_HELP)
    .action(async (table: string, words: string[], _: unknown, command: Command) => {
      const options = command.optsWithGlobals<TargetOptions & { clear?: boolean }>();
      const changes = parseTypeChanges(words);
      if (options.clear === true && changes.size > 0) {
        throw new UsageError('--clear takes no types: set them with a second command');
      }
      await withStore(context, options, async ({ admin }, printer) => {
        if (changes.size > 0) await saveColumnTypes(admin, table, changes);
        if (options.clear === true) {
          await admin.alterTable({ name: table, METADATA: NO_DECLARATION });
        }
        const description = await admin.describeTable(table);
        if (hasUnreadableTypes(description)) {
          context.warn(
            `the attribute ${TYPES_ATTRIBUTE} of table ${table} cannot be read; --clear removes it`,
          );
        }
        const { columns, key, isDeclared } = readSavedTypes(description);
        // Scripts expect `long` for a date of `saveTypes`.
        const types = [
          ...(printer.isForPerson || isDeclared ? columns : readColumnTypes(description)),
        ];
        const lines = types.map(
          ([name, type]) => `${printer.bytes(fromStringBinary(name))}=${type}`,
        );
        if (key !== null && printer.isForPerson) lines.unshift(`key ${key.name}`);
        printer.either({ table, types: Object.fromEntries(types) }, lines);
      });
    });
}

/** Parses words of `NAME=TYPE,…`, in which an empty type is null. Throws UsageError. */
function parseTypeChanges(words: readonly string[]): Map<string, ValueType | null> {
  try {
    const items = words.flatMap((word) => word.split(',')).map(splitType);
    return new Map(items.map(([name, type]) => [name, type === '' ? null : toValueType(type)]));
  } catch (cause) {
    throw new UsageError((cause as Error).message, { cause });
  }
}

function addExists(program: Command, context: CliContext): void {
  targetCommand(program, 'exists <TABLE>', 'reader')
    .description('print whether there is such a table; exit status 1 if not')
    .action(async (table: string, _: unknown, command: Command) => {
      await withStore(context, command.optsWithGlobals<TargetOptions>(), async (store, printer) => {
        const exists = await store.admin.tableExists(table);
        printer.either({ exists, table }, `Table ${table} does ${exists ? '' : 'not '}exist`);
        if (!exists) context.exitStatus = EXIT_FAILED;
      });
    });
}

function addDrop(program: Command, context: CliContext): void {
  targetCommand(program, 'drop <TABLE>', 'writer')
    .description('drop a table, which must be disabled')
    .option('--force', 'disable it first')
    .action(async (table: string, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<TargetOptions & { force?: boolean }>();
      await withStore(context, options, async (store, printer) => {
        const drop = (): Promise<void> => store.admin.dropTable(table);
        await (options.force === true ? whileDisabled(store.admin, table, drop) : drop());
        printer.either({ dropped: true, table }, `Dropped table ${table}`);
      });
    });
}

const PAST = { disable: 'disabled', enable: 'enabled', truncate: 'truncated' } as const;

const upperFirst = (text: string): string => `${text[0]!.toUpperCase()}${text.slice(1)}`;

type Change = (store: PortableConnection, table: string) => Promise<void>;

function addChange(
  program: Command,
  context: CliContext,
  name: keyof typeof PAST,
  description: string,
  change: Change,
): void {
  targetCommand(program, `${name} <TABLE>`, 'writer')
    .description(description)
    .action(async (table: string, _: unknown, command: Command) => {
      await withStore(context, command.optsWithGlobals<TargetOptions>(), async (store, printer) => {
        await change(store, table);
        const done = PAST[name];
        printer.either({ [done]: true, table }, `${upperFirst(done)} table ${table}`);
      });
    });
}
