/** Catches the slips that a script makes with the flags of any command. */
import type { Command, Option } from 'commander';
import { UsageError, type CliContext } from '../runtime/context.ts';

const setOf = (words: string): ReadonlySet<string> => new Set(words.trim().split(/\s+/));

/** Flags whose value selects the store, or the data that a command reads, copies or deletes. */
export const SELECTING_FLAGS: ReadonlySet<string> = setOf(`
  --after --as-of --backup --backup-keep --columns --config --data --end-time --family --filter
  --follow --from --hfiles --id --index --keep --key --limit --namespace --prefix --release --server
  --since --start --start-time --state --stop --store --table --tables --time-range --to --ts
  --ts-column --ttl --versions`);

/** The arguments that name a folder. For a server, an empty one is resolved to the working directory. */
const FOLDER_ARGUMENTS = setOf('BACKUPS DIR NEWDIR SRC TABLES_AND_OUT');

/**
 * Makes the program check its flags before a command runs. The check warns of a repeated selecting
 * flag and of an empty folder. It throws UsageError for a flag that has taken another as its value.
 */
export function checkFlags(program: Command, context: CliContext, argv: readonly string[]): void {
  const given = new Map<Option, string[]>();
  const record = (command: Command): void => {
    for (const option of command.options.filter(({ required }) => required)) {
      command.on(`option:${option.name()}`, (value: string) => {
        given.set(option, [...(given.get(option) ?? []), value]);
      });
    }
    command.hook('preSubcommand', (_, next) => record(next));
  };
  record(program);
  program.hook('preAction', (_, command) => {
    for (const [{ long }, values] of given) {
      // A value after `=` is no word of its own, and so is meant.
      for (const value of values) if (argv.includes(value)) checkSwallowed(command, long!, value);
    }
    for (const [option, values] of given) reportRepeated(command, option, values, context);
    reportEmptyFolders(command, context);
  });
}

/** An unset variable without quotes leaves no word, so its flag takes the next flag as its value. */
function checkSwallowed(command: Command, flag: string, value: string): void {
  const name = value.split('=')[0]!;
  if (value !== '--dry-run' && !command.options.some(({ long }) => long === name)) return;
  throw new UsageError(
    `${flag} has no value, and would take ${name} for one: is a variable unset? Nothing was done. If that is its value, write ${flag}=${name}`,
  );
}

/** The message quotes no value, because a URL may have a password. */
function reportRepeated(
  command: Command,
  { long }: Option,
  values: readonly string[],
  { mistakes }: CliContext,
): void {
  const option = long!;
  const addsUp = option === '--tables' && command.parent?.name() === 'backup';
  if (SELECTING_FLAGS.has(option) && !addsUp && new Set(values).size > 1) {
    const text = `${option} is given ${values.length} times, and only the last one counts`;
    mistakes.report('CELLAR_REPEATED_FLAG', text, { option });
  }
}

function reportEmptyFolders(command: Command, { mistakes }: CliContext): void {
  const folders = command.registeredArguments.flatMap((argument, i) =>
    FOLDER_ARGUMENTS.has(argument.name()) ? (command.processedArgs[i] as unknown) : [],
  );
  if ([...folders, command.getOptionValue('hfiles')].includes(''))
    mistakes.report('CELLAR_EMPTY_PATH', 'an empty argument stands where a folder is expected');
}
