/** Commands on namespaces. */
import type { Command } from 'commander';
import type { CliContext } from '../runtime/context.ts';
import { targetCommand, withStore } from '../targets/target.ts';
import type { TargetOptions } from '../targets/target.ts';

/** Adds the group `namespace` to the program. */
export function addNamespaceCommands(program: Command, context: CliContext): void {
  const group = program.command('namespace').description('create, drop and list namespaces');
  targetCommand(group, 'create <NAME>', 'writer')
    .description('create a namespace (and the data folder, if need be)')
    .action(async (name: string, _: unknown, command: Command) => {
      await withStore(
        context,
        command.optsWithGlobals<TargetOptions>(),
        async (store, printer) => {
          await store.admin.createNamespace(name);
          printer.either({ created: true, namespace: name }, `Created namespace ${name}`);
        },
        { mustExist: false },
      );
    });
  targetCommand(group, 'drop <NAME>', 'writer')
    .description('drop a namespace without tables')
    .action(async (name: string, _: unknown, command: Command) => {
      await withStore(context, command.optsWithGlobals<TargetOptions>(), async (store, printer) => {
        await store.admin.dropNamespace(name);
        printer.either({ dropped: true, namespace: name }, `Dropped namespace ${name}`);
      });
    });
  targetCommand(group, 'list', 'reader')
    .description('list namespaces')
    .action(async (_: unknown, command: Command) => {
      await withStore(context, command.optsWithGlobals<TargetOptions>(), async (store, printer) => {
        for (const namespace of await store.admin.listNamespaces()) {
          printer.either({ namespace }, namespace);
        }
      });
    });
}
