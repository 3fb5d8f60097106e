/**
 * Catches the mistakes that a script can make with any command's flags, such as an empty value or a
 * repeated flag.
 */
import type { Command, Option } from 'commander';
import { UsageError } from '../runtime/context.ts';

const setOf = (words: string): ReadonlySet<string> => new Set(words.trim().split(/\s+/));

/** Flags with one value that selects the store, or the data that a command reads, copies or deletes. */
export const SELECTING_FLAGS: ReadonlySet<string> = setOf(`
  --after --as-of --backup --config --data --end-time --family --filter --follow --from --hfiles
  --id --index --keep --limit --namespace --prefix --release --server --since --start --start-time
  --state --stop --store --table --time-range --to --ts --ts-column --ttl --versions`);

/** The flags for which an empty value has a meaning: no login, the default namespace, or no text. */
const MAY_BE_EMPTY = setOf('--cluster-user --execute --namespace --row-separator --token --user');

/** The arguments that name a path or a host. An empty path would be the working directory. */
const PLACE_ARGUMENTS = setOf(
  'B BACKUPS DIR FILE HOST:PORT NEWDIR SRC TABLE_OR_A TABLES_AND_OUT URL',
);

/** Returns whether a flag takes a list with commas, as `--tables <TABLE,...>` does. */
export const takesList = ({ flags }: Option): boolean => flags.endsWith(',...>');

/**
 * Makes the lists of a repeated flag add up, and makes the program check its flags before a command
 * runs. The check throws UsageError for a command line that may select other data than was meant.
 */
export function checkFlags(program: Command, argv: readonly string[]): void {
  const given = new Map<Option, string[]>();
  const record = (command: Command): void => {
    for (const option of command.options.filter(({ required }) => required)) {
      if (takesList(option) && option.parseArg === undefined)
        option.argParser(option.flags.includes('<TABLE') ? joinSets : joinLists);
      // Before the flag's parser, so that every empty value gets this message.
      (command as Command & NodeJS.EventEmitter).prependListener(
        `option:${option.name()}`,
        (value: string) => {
          if (value === '' && !MAY_BE_EMPTY.has(option.long!))
            throw emptyError(option.long!, 'Give it a value, or leave the flag out');
          given.set(option, [...(given.get(option) ?? []), value]);
        },
      );
    }
    command.hook('preSubcommand', (_, next) => record(next));
  };
  record(program);
  program.hook('preAction', (_, command) => {
    for (const [{ long }, values] of given) {
      // A value after `=` is no word of its own, and so is meant.
      for (const value of values) if (argv.includes(value)) checkSwallowed(command, long!, value);
    }
    for (const [option, values] of given) checkRepeated(option, values);
    const names = [...given.keys()].map(({ long }) => long);
    if (names.includes('--server') && names.includes('--data'))
      throw new UsageError('--server and --data each name a store: give only one of them');
    checkPlaces(command);
  });
}

const joinLists = (text: string, earlier?: string): string =>
  earlier === undefined || earlier === text ? text : `${earlier},${text}`;

const joinSets = (text: string, earlier?: string): string =>
  [...new Set(joinLists(text, earlier).split(','))].join();

const emptyError = (what: string, remedy: string): UsageError =>
  new UsageError(`${what} is empty: is a variable unset? ${remedy}`);

/** An unset variable without quotes leaves no word, so its flag takes the next flag as its value. */
function checkSwallowed(command: Command, flag: string, value: string): void {
  const name = value.split('=')[0]!;
  if (value !== '--dry-run' && !command.options.some(({ long }) => long === name)) return;
  throw new UsageError(
    `${flag} has no value, and would take ${name} for one: is a variable unset? Nothing was done. If that is its value, write ${flag}=${name}`,
  );
}

/** The message quotes no value, because a URL may have a password. */
function checkRepeated(option: Option, values: readonly string[]): void {
  if (!SELECTING_FLAGS.has(option.long!) || takesList(option) || new Set(values).size === 1) return;
  throw new UsageError(
    `${option.long} is given ${values.length} times, but takes one value: give it once`,
  );
}

function checkPlaces({ registeredArguments, processedArgs }: Command): void {
  for (const [i, argument] of registeredArguments.entries()) {
    if (PLACE_ARGUMENTS.has(argument.name()) && [processedArgs[i] as unknown].flat().includes(''))
      throw emptyError(
        `the argument ${argument.name()}`,
        'Give it a value; the working directory is .',
      );
  }
}
