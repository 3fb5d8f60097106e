/** `cellar snapshot`: create, list, delete, clone, restore and export snapshots of tables. */
import type { Command } from 'commander';
import type { Task, TaskResults } from '../../tools/tasks/index.ts';
import type { PortableSnapshot, SnapshotDescription } from '../../base/model/index.ts';
import { awaitDisk } from '../targets/destination.ts';
import { targetCommand } from '../targets/target.ts';
import type { TargetOptions } from '../targets/target.ts';
import { UsageError, type CliContext } from '../runtime/context.ts';
import type { Printer } from '../runtime/output.ts';
import { runOrAsk } from '../targets/task.ts';

const CLONE_HELP = `
  cellar snapshot clone monday copy
  cellar snapshot clone monday orders=orders2 items=items2    (a snapshot of several tables)`;

const EXPORT_HELP = `
DIR gets the layout that HBase's ExportSnapshot writes, and may hold other snapshots. With --server
it is a folder on the server's machine. A snapshot of several tables becomes one for each table,
named NAME-NAMESPACE-TABLE.`;

/** Adds the commands to the program. */
export function addSnapshotCommands(program: Command, context: CliContext): void {
  const snapshot = program
    .command('snapshot')
    .description('take, clone, restore, export and delete table snapshots');
  targetCommand(snapshot, 'create <NAME> <TABLE...>', 'writer')
    .description('take a snapshot of these tables, all as of one TSO')
    .action((name: string, tables: string[], _: unknown, command: Command) =>
      run(context, command, { create: name, tables }, (printer) =>
        printer.either(
          { created: true, snapshot: name, tables },
          `Created snapshot ${name} of ${tables.join(', ')}`,
        ),
      ),
    );
  targetCommand(snapshot, 'list [PATTERN]', 'reader')
    .description('list snapshots; PATTERN is a regular expression over the whole name')
    .action((pattern: string | undefined, _: unknown, command: Command) =>
      run(context, command, { list: pattern ?? null }, (printer, snapshots) => {
        for (const found of snapshots) printer.either({ ...found }, snapshotText(found));
      }),
    );
  targetCommand(snapshot, 'delete <NAME>', 'writer')
    .description('delete a snapshot and the files that only it needs')
    .action((name: string, _: unknown, command: Command) =>
      run(context, command, { delete: name }, (printer) =>
        printer.either({ deleted: true, snapshot: name }, `Deleted snapshot ${name}`),
      ),
    );
  targetCommand(snapshot, 'clone <NAME> <TABLE...>', 'writer')
    .description('create a table from a snapshot')
    .addHelpText('after', CLONE_HELP)
    .action((name: string, targets: string[], _: unknown, command: Command) =>
      run(context, command, { clone: name, to: cloneTarget(targets) }, (printer) =>
        printer.either(
          { cloned: true, snapshot: name, tables: targets },
          `Cloned snapshot ${name} to ${targets.join(', ')}`,
        ),
      ),
    );
  targetCommand(snapshot, 'restore <NAME>', 'writer')
    .description('restore a snapshot into its tables, which must be disabled')
    .action((name: string, _: unknown, command: Command) =>
      run(context, command, { restore: name }, (printer) =>
        printer.either({ restored: true, snapshot: name }, `Restored snapshot ${name}`),
      ),
    );
  targetCommand(snapshot, 'export <NAME> <DIR>', 'job')
    .description("write a snapshot in HBase's folder layout, for HBase's tools and clusters")
    .addHelpText('after', EXPORT_HELP)
    .action((name: string, out: string, _: unknown, command: Command) =>
      runExport(context, command.optsWithGlobals<TargetOptions>(), name, out),
    );
}

async function runExport(
  context: CliContext,
  flags: TargetOptions,
  snapshot: string,
  out: string,
): Promise<void> {
  const task = { task: 'snapshot-export', snapshot, out } as const;
  await awaitDisk(context, flags, out);
  const exported = await runOrAsk(context, flags, task, 'exporting');
  const printer = context.printer(flags);
  for (const { name, ...facts } of exported ?? []) {
    const { table, regions, files, sizeBytes } = facts;
    printer.either(
      { exported: true, snapshot: name, dir: out, ...facts },
      `Exported snapshot ${name} of ${table} to ${out}: ${regions} region(s), ${files} file(s), ${sizeBytes} bytes`,
    );
  }
  await printer.flush();
}

async function run(
  context: CliContext,
  command: Command,
  action: Extract<Task, { readonly task: 'snapshot' }>['action'],
  print: (printer: Printer, found: TaskResults['snapshot']) => void,
): Promise<void> {
  const flags = command.optsWithGlobals<TargetOptions>();
  const found = await runOrAsk(context, flags, { task: 'snapshot', action }, 'working');
  if (found === null) return;
  const printer = context.printer(flags);
  print(printer, found);
  await printer.flush();
}

/** One name, or `table=name` for each. */
function cloneTarget(words: readonly string[]): string | Record<string, string> {
  const [first] = words;
  if (words.length === 1 && !first!.includes('=')) return first!;
  const pairs = words.map((word) => {
    const at = word.indexOf('=');
    if (at <= 0 || at === word.length - 1) {
      throw new UsageError(`'${word}' is not TABLE=NEW`);
    }
    return [word.slice(0, at), word.slice(at + 1)] as const;
  });
  return Object.fromEntries(pairs);
}

/** Returns a snapshot's line. Apache HBase tells only its name, table and time. */
function snapshotText(snapshot: SnapshotDescription | PortableSnapshot): string {
  const named = `${snapshot.name}: ${snapshot.tables.join(', ')}`;
  const time = new Date(snapshot.createdMs).toISOString();
  if (!('tso' in snapshot)) return `${named} (${time})`;
  const { tso, files, sizeBytes } = snapshot;
  return `${named} at ${tso} (${time}), ${files} file(s), ${sizeBytes} bytes`;
}
