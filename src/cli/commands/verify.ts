/** `cellar verify`: checks an export, or a folder of backups. */
import type { Command } from 'commander';
import { holdsBackups, verifyBackups } from '../../tools/backup/index.ts';
import { findOtherStores, holdsExport, verifyExport } from '../../tools/export/index.ts';
import type { ExportReport, OtherStore } from '../../tools/export/index.ts';
import type { VerifyOptions, VerifyReport } from '../../tools/backup/index.ts';
import type { Env } from '../../io/index.ts';
import { EXIT_FAILED } from '../runtime/context.ts';
import type { CliContext, GlobalOptions } from '../runtime/context.ts';
import { escapeControls, type Printer } from '../runtime/output.ts';
import { guarded, workProgress } from '../runtime/work_progress.ts';

interface Report extends VerifyReport, Pick<ExportReport, 'chain' | 'omissions'> {
  readonly otherStores?: readonly OtherStore[];
}

interface VerifyFlags extends GlobalOptions {
  readonly quick?: boolean;
}

/** Adds the command to the program. */
export function addVerifyCommand(program: Command, context: CliContext): void {
  program
    .command('verify <DIR>')
    .description(
      'check the files of an export, or of a folder of backups, against counts and checksums',
    )
    .option('--quick', 'check only lengths and checksums, without reading cells')
    .action(async (dir: string, _: unknown, command: Command) => {
      const flags = command.optsWithGlobals<VerifyFlags>();
      const progress = workProgress(context, 'verifying');
      const options = { quick: flags.quick === true, ...progress.options };
      const { env } = context.io;
      const report = await guarded(context, progress, () => verifyFolder(env, dir, options));
      if (report === null) return;
      const printer = context.printer(flags);
      printFaults({ ...report, otherStores: await findOtherStores(env, dir) }, dir, printer);
      if (report.faults.length > 0) context.exitStatus = EXIT_FAILED;
      await printer.flush();
    });
}

/** Nothing keeps a backup out of an export's folder, so a folder may hold both. */
async function verifyFolder(env: Env, dir: string, options: VerifyOptions): Promise<Report> {
  if (!(await holdsBackups(env, dir))) return verifyExport(env, dir, options);
  const backups = await verifyBackups(env, dir, null, options);
  if (!(await holdsExport(env, dir))) return backups;
  const exported = await verifyExport(env, dir, options);
  // The sum is of the whole folder, so it names no chain.
  return {
    omissions: exported.omissions ?? 0,
    files: backups.files + exported.files,
    bytes: backups.bytes + exported.bytes,
    cells: backups.cells + exported.cells,
    faults: [...backups.faults, ...exported.faults],
  };
}

/** The findings: each fault, then the sum. */
export function printFaults(report: Report, dir: string, printer: Printer): void {
  const { files, bytes, cells, faults, chain, omissions = 0, otherStores = [] } = report;
  if (printer.json) {
    const named = { dir, ...(chain && { chain }), ...(otherStores.length > 0 && { otherStores }) };
    printer.either({ ...named, files, bytes, cells, faults, ok: faults.length === 0 }, '');
    return;
  }
  printOtherStores(otherStores, printer);
  for (const { path, what } of faults) printer.line(escapeControls(`${path}: ${what}`));
  const name = chain === undefined ? dir : `chain ${chain} of ${dir}`;
  const state = omissions === 0 ? 'is intact' : 'has no damage, but something was not exported';
  printer.line(
    faults.length === omissions
      ? `${name} ${state}: ${files} file(s), ${bytes} bytes, ${cells} cell(s)`
      : `${name} is damaged: ${faults.length - omissions} of ${files} file(s)`,
  );
}

/** Prints a note for each store, except with --json. */
export function printOtherStores(stores: readonly OtherStore[], printer: Printer): void {
  for (const { storeId, chains, time, exports } of printer.json ? [] : stores) {
    const store = `another store, ${storeId.slice(0, 8)}, has chain(s) ${chains.join(', ')}`;
    printer.line(escapeControls(`note: ${store}; for its data as of ${time}, import ${exports}`));
  }
}
