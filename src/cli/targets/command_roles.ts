/** The role of a command, which decides how it uses a data folder beside programs and other commands. */
import type { Command } from 'commander';

/**
 * - A `job` reads or copies, and can begin again. It gives the folder up to a writer.
 * - A `reader` prints as it goes, or ends at once. A program refuses its forms that write.
 * - A `writer` needs the folder for itself, so it fails beside a program that uses `open`.
 */
export type Role = 'job' | 'reader' | 'writer';

/** The role that a command declares. `writer-unless-dry` is a reader with --dry-run. */
export type DeclaredRole = Role | 'writer-unless-dry';

export interface RoleFlags {
  /** It is no flag: `declareRole` sets it. */
  readonly commandRole: DeclaredRole;
  readonly dryRun?: boolean;
}

/** Adds `commandRole` to the flags of a subcommand. */
export const declareRole = (command: Command, role: DeclaredRole): Command =>
  command.setOptionValue('commandRole', role);

/** Returns the role of a command that has these flags. */
export function roleOf({ commandRole, dryRun }: RoleFlags): Role {
  if (commandRole !== 'writer-unless-dry') return commandRole;
  return dryRun === true ? 'reader' : 'writer';
}
