/** The role of a command, which decides how it uses a data folder beside programs and other commands. */
import type { Command, OptionValues } from 'commander';

/**
 * - A `job` reads or copies, and can begin again. It gives the folder up to a writer.
 * - A `reader` prints as it goes, or ends at once. It fails rather than keep a program waiting.
 * - A `writing-reader` is a form of a reader that may write. A job gives way to it, as to a writer.
 *   Otherwise it is a reader: programs and jobs wait for it, and a program refuses only its writes.
 * - A `writer` needs the folder for itself, so it fails beside a program that uses `open`.
 */
export type Role = 'job' | 'reader' | 'writing-reader' | 'writer';

/** A role, or for a command with several forms a function of its options and arguments. */
export type DeclaredRole = Role | ((options: OptionValues, args: readonly string[]) => Role);

export interface RoleFlags {
  /** It is no flag: `declareRole` sets it. */
  readonly commandRole: Role;
}

/** Adds `commandRole` to the flags that a subcommand's action gets. */
export function declareRole(command: Command, role: DeclaredRole): Command {
  return command.hook('preAction', () => {
    const own = typeof role === 'string' ? role : role(command.opts(), command.args);
    command.setOptionValue('commandRole', own);
  });
}

/** Returns the role of a command that writes only with one of these options. */
export const writerWith =
  (...names: readonly string[]): DeclaredRole =>
  (options) =>
    names.some((name) => name in options) ? 'writing-reader' : 'reader';

/** Returns the role of a command that writes unless it has this option. */
export const writerUnless =
  (name: string): DeclaredRole =>
  (options) =>
    name in options ? 'reader' : 'writer';
