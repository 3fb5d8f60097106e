/** The commands that read or copy. Only these work beside a program that uses `open`. */
import type { Command } from 'commander';

/** These can begin again, so they give the folder up to a program. */
const JOBS = 'export,backup create,backup prune,backup delete,fork,snapshot export,count,check';
/** These print as they go, or end at once. A program refuses the forms that write. */
const READERS = `list,describe,exists,types,index,namespace list,get,scan,explain,diff,changes,stats,snapshot list,tso,txn list,txn show,config list,wal archive`;
const READERS_IF_DRY = 'maintain,vacuum';

export interface RoleFlags {
  /** The command's words, such as `backup create`. It is no flag: `nameCommand` sets it. */
  readonly commandName?: string;
  readonly dryRun?: boolean;
}

/** Adds `commandName` to the flags of a subcommand. */
export function nameCommand(command: Command): Command {
  const words: string[] = [];
  for (let one = command; one.parent !== null; one = one.parent) words.unshift(one.name());
  return command.setOptionValue('commandName', words.join(' '));
}

/** Returns the role in which a command holds a folder; undefined for a command that writes. */
export function roleOf({ commandName = '', dryRun }: RoleFlags): 'job' | 'reader' | undefined {
  const isIn = (names: string): boolean => names.split(',').includes(commandName);
  if (isIn(JOBS)) return 'job';
  return isIn(READERS) || (dryRun === true && isIn(READERS_IF_DRY)) ? 'reader' : undefined;
}
