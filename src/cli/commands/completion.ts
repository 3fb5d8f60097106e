/** `cellar completion`: a script for bash or zsh, generated from the commands and their options. */
import { Argument, type Command } from 'commander';
import type { CliContext } from '../runtime/context.ts';

const COMPLETION_HELP = `
  source <(cellar completion bash)    # in ~/.bashrc
  source <(cellar completion zsh)     # in ~/.zshrc, after compinit`;

const ENDINGS = {
  bash: `_cellar() {
  local word=\${COMP_WORDS[COMP_CWORD]}
  COMPREPLY=($(compgen -W "$(_cellar_words "$word" "\${COMP_WORDS[@]:1:COMP_CWORD-1}")" -- "$word"))
}
complete -o default -F _cellar cellar cellardb`,
  zsh: `_cellar() {
  local -a found
  found=($(_cellar_words "\${words[CURRENT]}" "\${(@)words[2,CURRENT-1]}"))
  compadd -a found || _files
}
compdef _cellar cellar cellardb`,
};

/** Adds the command to the program. */
export function addCompletionCommand(program: Command, context: CliContext): void {
  program
    .command('completion')
    .addArgument(new Argument('<SHELL>').choices(Object.keys(ENDINGS)))
    .description('print a script that completes commands and options in bash or zsh')
    .addHelpText('after', COMPLETION_HELP)
    .action(async (shell: keyof typeof ENDINGS) => {
      await context.io.stdout.write(`${wordsFunction(program)}\n${ENDINGS[shell]}\n`);
    });
}

/** Returns each command with its path, such as `/backup/create`. The program's path is empty. */
function commandsBelow(command: Command, path: string): [string, Command][] {
  const below = command.commands.flatMap((one) => commandsBelow(one, `${path}/${one.name()}`));
  return [[path, command], ...below];
}

/** Returns a function, valid in both shells, of the word at the cursor and the words before it. */
function wordsFunction(program: Command): string {
  const commands = commandsBelow(program, '');
  const cases = commands.flatMap(([path, command]) => {
    const options = [...new Set([...command.options, ...program.options])].filter(
      (option) => !option.hidden,
    );
    const values = options
      .filter((option) => option.required)
      .map((option) => `"${path} ${option.long} "*) echo ${option.argChoices?.join(' ') ?? ''} ;;`);
    const words = [
      ...command.commands.map((one) => one.name()),
      ...(command.registeredArguments[0]?.argChoices ?? []),
    ];
    return [
      ...values,
      `"${path} "*" -"*) echo ${options.map((option) => option.long).join(' ')} --help ;;`,
      ...(words.length === 0 ? [] : [`"${path} "*) echo ${words.join(' ')} ;;`]),
    ];
  });
  const paths = commands.slice(1).map(([path]) => path);
  return `_cellar_words() {
  local current=$1 at= previous= word
  shift
  for word in "$@"; do
    case $at/$word in ${paths.join('|')}) at=$at/$word ;; esac
    previous=$word
  done
  case "$at $previous $current" in
${cases.map((line) => `    ${line}`).join('\n')}
  esac
}`;
}
