/** Runs the code of each page and of the docstrings, as a reader would, in an empty folder. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { programOf, readMethods } from './docstring_examples.ts';
import { ROOT, blocksOf, pagesIn, type Block } from './pages.ts';

/** Ports that the pages name. Each run replaces them by free ones. */
const PORTS = /(?<![\d.])(?:160[23]\d|2181|808\d|909\d)(?![\d.]\d)/g;
const DEFAULT_PORTS = { '--rpc-port': '16020', '--zookeeper-port': '2181', '--http-port': '16030' };

const PRELUDE = `set -e
trap 'echo "failed: $BASH_COMMAND" >&2' ERR
trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
curl() { command curl --silent --show-error --noproxy '*' "$@"; }
started() {
  until grep -qE '://|"ready"|[0-9]:[0-9]{4}' "$1" 2>/dev/null; do kill -0 $! || { cat "$1"; exit 1; }; sleep 0.05; done
}
printed() { grep -qF -- "$1" .output || { echo "no '$1' in:" >&2; cat .output >&2; exit 1; }; }
`;

/**
 * Loaded by every Node process of a page. It saves the warnings of probable mistakes, also those of
 * a program whose output is hidden. The option `strict` throws for exactly those calls.
 */
const SAVE_MISTAKES = `const { emitWarning } = process;
process.emitWarning = (...args) => {
  if (/^CELLAR_|\\(CELLAR_\\w+\\)$/.test(args[1]?.code ?? args[0]))
    require('node:fs').appendFileSync(__dirname + '/.mistakes', args[0] + '\\n');
  emitWarning(...args);
};
`;

const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** Returns a block's commands, with checks of their output and a wait after each server's start. */
function shellOf(code: string, blockIndex: number): string {
  const lines = code.replaceAll('\\\n', '').split('\n');
  const checked = lines.map((line, index) => {
    const [, command, wanted] = /^(.*?) +# => (.*)$/.exec(line) ?? [];
    if (command !== undefined)
      return `{ ${command}; } >.output 2>&1 || { cat .output; false; }; printed ${quoted(wanted!)}`;
    const server = /^(.*) &(?: +#.*)?$/.exec(line)?.[1];
    if (server === undefined) return line;
    const needsPorts = /\bserve\b/.test(server) && !/ --port |tso serve/.test(server);
    const ports = Object.entries(needsPorts ? DEFAULT_PORTS : {})
      .filter(([flag]) => !server.includes(flag))
      .flat();
    const log = `.server-${blockIndex}-${index}`;
    return `${[server, ...ports].join(' ')} >${log} 2>&1 & started ${log}`;
  });
  return checked.join('\n');
}

export type Example = Pick<Block, 'language' | 'code' | 'file'>;

/** Returns the page's script and, by file name, its files, programs and expected outputs. */
function planOf(blocks: readonly Example[]) {
  const files = new Map<string, string>();
  const outputs = new Map<string, string>();
  const programs: string[] = [];
  const current = { js: '', ts: '' };
  let script = '';
  for (const [index, { language, code, file }] of blocks.entries()) {
    if (language === 'js' && file !== undefined) {
      // A page may replace a module later, so each version is saved where the reader saves it.
      script += `printf %s ${quoted(code)} >${file}\n`;
      continue;
    }
    if (file !== undefined) files.set(file, code);
    if (language === 'output') outputs.set(`.stdout-${index - 1}`, code);
    if (language === 'sh') {
      const commands = shellOf(code, index);
      const hasOutput = blocks[index + 1]?.language === 'output';
      script += hasOutput ? `{\n${commands}} >.stdout-${index}\n` : commands;
    }
    if (language === 'console') script += `${code.match(/(?<=^\$ ).*/gm)!.join('\n')}\n`;
    if (language !== 'js' && language !== 'ts') continue;
    if (code.startsWith('import ')) {
      current[language] = `example-${index}.mjs`;
      programs.push(current[language]);
      script += `node ${programs.at(-1)} >${programs.at(-1)}.out\n`;
    }
    const name = current[language];
    files.set(
      name,
      (files.get(name) ?? '') + (language === 'ts' ? stripTypeScriptTypes(code) : code),
    );
  }
  return { script, files, programs, outputs };
}

/** Returns the pattern for a whole `output` block, in which `…` stands for any part of a line. */
function patternOf(output: string): RegExp {
  const literal = output.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return new RegExp(`^${literal.replaceAll('…', '.*')}$`);
}

async function freePort(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return String(port);
}

/** Returns an empty folder in which the package is installed, as a link to this checkout. */
function projectFolder(): string {
  const dir = mkdtempSync(path.join(tmpdir(), 'cellar-docs-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true, maxRetries: 10 }));
  mkdirSync(path.join(dir, 'node_modules/.bin'), { recursive: true });
  symlinkSync(ROOT, path.join(dir, 'node_modules/cellardb'));
  symlinkSync(path.join(ROOT, 'node_modules/vitest'), path.join(dir, 'node_modules/vitest'));
  symlinkSync('../vitest/vitest.mjs', path.join(dir, 'node_modules/.bin/vitest'));
  for (const name of ['cellar', 'cellardb']) {
    symlinkSync(path.join(ROOT, 'dist/cli/main.cjs'), path.join(dir, 'node_modules/.bin', name));
  }
  return dir;
}

/** Returns the pages of a built checkout that have code to run, and its docstrings as one more. */
export function readExamples(root: string): { page: string; blocks: Example[] }[] {
  const pages = pagesIn(root).map((page) => {
    const blocks = blocksOf(path.join(root, page));
    return { page, blocks: blocks.filter((block) => block.runBy === undefined && !block.isNotRun) };
  });
  const code = programOf(readMethods(root), root);
  return [
    ...pages.filter(({ blocks }) => planOf(blocks).script !== ''),
    { page: 'the docstrings', blocks: [{ language: 'js', code, file: undefined }] },
  ];
}

/** Runs a page's blocks on this tree's build. Rejects at the first that fails or prints another text. */
export async function runExamples(blocks: readonly Example[]): Promise<void> {
  const { script, files, programs, outputs } = planOf(blocks);
  const dir = projectFolder();
  const ports = new Map<string, string>();
  for (const [port] of [script, ...files.values()].join().matchAll(PORTS)) {
    ports.set(port, await freePort());
  }
  const withPorts = (text: string): string => text.replaceAll(PORTS, (port) => ports.get(port)!);
  for (const [name, text] of files) writeFileSync(path.join(dir, name), withPorts(text));

  const [preload, mistakes] = [path.join(dir, '.preload.cjs'), path.join(dir, '.mistakes')];
  writeFileSync(preload, SAVE_MISTAKES);
  writeFileSync(mistakes, '');

  const PATH = `${dir}/node_modules/.bin:${process.env['PATH']}`;
  const bash = spawn('bash', ['-c', PRELUDE + withPorts(script)], {
    cwd: dir,
    env: { PATH, HOME: process.env['HOME'], NODE_OPTIONS: `--require ${preload}` },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  onTestFinished(() => {
    try {
      process.kill(-bash.pid!, 'SIGKILL');
    } catch {
      // The group has ended.
    }
  });
  let output = '';
  for (const stream of [bash.stdout, bash.stderr]) stream.on('data', (text) => (output += text));
  const [status] = await once(bash, 'close');
  expect(status, output).toBe(0);
  expect(readFileSync(mistakes, 'utf8')).toBe('');

  for (const [name, wanted] of outputs) {
    expect(readFileSync(path.join(dir, name), 'utf8')).toMatch(patternOf(withPorts(wanted)));
  }
  for (const name of programs) {
    const wanted = [...files.get(name)!.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)];
    if (wanted.length === 0) continue;
    const printed = readFileSync(path.join(dir, `${name}.out`), 'utf8');
    const words = (text: string): string => text.replaceAll(/\s+/g, ' ').trim();
    expect(words(printed)).toBe(words(withPorts(wanted.map((match) => match[1]).join(' '))));
  }
}
