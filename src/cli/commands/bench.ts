/** `cellar bench`: measures a row shape on a disk, in memory or on a server. */
import { Option, type Command } from 'commander';
import { COMPRESSION_IDS } from '../../base/codec/index.ts';
import type { BenchFlags } from '../bench/flags.ts';
import { runBench } from '../bench/run.ts';
import { parseCount } from '../options/arguments.ts';
import { UsageError, type CliContext } from '../runtime/context.ts';
import { addTargetOptions } from '../targets/target.ts';
import { DURABILITIES } from './data.ts';

const BENCH_HELP = `
Workloads: load (always runs), gets, lookups (with --indexes), missing, scans, puts, ycsb-a to ycsb-f,
counters, transactions, export, backup.
The command uses a new table and a new folder, and removes them at its end.

  cellar bench --dir /mnt/ssd --rows 1000000 --columns 10 --value-size 40 --json > embedded.json
  cellar bench gets ycsb-a --server hbase+zk://zk1:2181/hbase --compare embedded.json
  cellar bench puts --rate 5000 --time 60 --plot puts.svg`;

/** Adds the command to the program. */
export function addBenchCommand(program: Command, context: CliContext): void {
  const count = (text: string): number => parseCount(expandExponent(text), 1);
  addTargetOptions(
    program.command('bench [WORKLOAD...]'),
    'writer',
    'measure this server or cluster',
  )
    .description('measure rates and latencies on a table of its own')
    .option('--dir <DIR>', 'where to make the scratch folder; default: the temporary folder')
    .addOption(new Option('--memory', 'measure a store in memory').conflicts('server'))
    .option('--rows <N>', 'rows to load', count, 50_000)
    .option('--columns <N>', 'columns of a row', count, 1)
    .option('--value-size <BYTES>', 'size of each value', count, 100)
    .option(
      '--indexes <N>',
      'use a declared table with N indexes; default: an untyped one',
      (text) => parseCount(text),
    )
    .option('--regions <N>', 'regions that the table starts with', count, 1)
    .addOption(
      choice('--distribution <NAME>', "of keys; default: each workload's own", [
        'uniform',
        'zipf',
        'latest',
      ]),
    )
    .option('--callers <N>', 'operations under way at a time', count, 32)
    .option('--rate <N>', 'offer N operations a second, and time each from when it was due', count)
    .addOption(choice('--durability <D>', "default: the target's", DURABILITIES.slice(1)))
    .addOption(
      choice('--compression <CODEC>', 'of the store files', Object.keys(COMPRESSION_IDS)).default(
        'NONE',
      ),
    )
    .option('--time <SECONDS>', 'of each workload, after its warm-up', parseSeconds, 1)
    .option('--seed <N>', 'of the random choices', count, 1)
    .option('--accept-backups', "run although the server's backups will keep the rows")
    .option('--compare <FILE>', 'show ratios to the --json output of one or more earlier runs')
    .option('--plot <FILE>', 'write the rate and latency over time as SVG')
    .addHelpText('after', BENCH_HELP)
    .action((workloads: string[], _: unknown, command: Command) =>
      runBench(context, { ...command.optsWithGlobals<BenchFlags>(), workloads }),
    );
}

/** Returns an option that takes its choices in any case. */
function choice(flags: string, help: string, choices: readonly string[]): Option {
  const option = new Option(flags, help).choices(choices);
  const check = option.parseArg!;
  return option.argParser((text, previous: string) =>
    check(choices.find((one) => one.toLowerCase() === text.toLowerCase()) ?? text, previous),
  );
}

/** Returns the digits of an integer such as `1e6` or `2.5e5`, and any other text as it is. */
const expandExponent = (text: string): string =>
  /^[\d.]+e\d+$/i.test(text) && Number.isSafeInteger(Number(text)) ? String(Number(text)) : text;

function parseSeconds(text: string): number {
  if (/^\d{0,6}\.?\d{1,3}$/.test(text) && Number(text) > 0) return Number(text);
  throw new UsageError(`'${text}' is not a positive number of seconds`);
}
