/** Commands on regions: split, merge, normalize; and how regions are shown. */
import type { Command } from 'commander';
import { fromStringBinary, toStringBinary } from '../../base/cell/index.ts';
import type { ClusterRegion } from '../../client/index.ts';
import type { PortableRegion, RegionDescription } from '../../base/model/index.ts';
import type { CliContext } from '../runtime/context.ts';
import { normalize } from '../targets/hbase.ts';
import { splitPoint } from '../targets/table_types.ts';
import { targetCommand, withStore } from '../targets/target.ts';
import type { TargetOptions } from '../targets/target.ts';

/** Adds the commands to the program. */
export function addRegionCommands(program: Command, context: CliContext): void {
  addSplit(program, context);
  addMerge(program, context);
  addNormalize(program, context);
}

function addSplit(program: Command, context: CliContext): void {
  targetCommand(program, 'split <TABLE|REGION> [ROW]', 'writer')
    .description('split a region at ROW; without ROW, split each region in its middle')
    .action(async (target: string, row: string | undefined, _: unknown, command: Command) => {
      await withStore(context, command.optsWithGlobals<TargetOptions>(), async (store, printer) => {
        const at =
          row === undefined
            ? undefined
            : ((await splitPoint(context, store, target, row)) ?? fromStringBinary(row));
        await store.admin.split(target, at);
        printer.either({ split: true, target, row }, `Split ${target}`);
      });
    });
}

function addMerge(program: Command, context: CliContext): void {
  targetCommand(program, 'merge <TABLE> <REGION> <REGION>', 'writer')
    .description('merge two neighbouring regions, named as by stats --regions')
    .action(async (table: string, one: string, other: string, _: unknown, command: Command) => {
      const options = command.optsWithGlobals<TargetOptions>();
      await withStore(context, options, async (store, printer) => {
        await store.admin.mergeRegions(table, one, other);
        printer.either({ merged: true, table, regions: [one, other] }, `Merged ${one} ${other}`);
      });
    });
}

function addNormalize(program: Command, context: CliContext): void {
  targetCommand(program, 'normalize [TABLE]', 'writer')
    .description('split large regions and merge small neighbours, once')
    .action(async (table: string | undefined, _: unknown, command: Command) => {
      await withStore(context, command.optsWithGlobals<TargetOptions>(), async (store, printer) => {
        const { splits, merges } = await normalize(store, table);
        printer.either({ splits, merges }, `${splits} regions split, ${merges} merged`);
      });
    });
}

const bordersOf = ({ table, encodedName, startKey, endKey }: PortableRegion): string =>
  `${table} ${encodedName} ['${toStringBinary(startKey)}', '${toStringBinary(endKey)}')`;

/** Returns a region's borders, and its figures or, on Apache HBase, its server. */
export function regionLines(region: RegionDescription | ClusterRegion): string[] {
  if ('server' in region) return [bordersOf(region), `  server   ${region.server ?? 'none'}`];
  const references = region.references === 0 ? '' : `, ${region.references} of them references`;
  return [
    bordersOf(region),
    `  files    ${region.storeFiles}${references}, ${region.storeFileBytes} bytes, ${region.storeFileCells} cells`,
    `  history  ${region.historyFiles}, ${region.historyBytes} bytes`,
    `  memory   ${region.memstoreCells} cells, ${region.memstoreHeapBytes} bytes`,
    `  load     ${region.readRequests} reads, ${region.writeRequests} writes`,
  ];
}
