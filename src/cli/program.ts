/** Runs the command line with this process's arguments, streams, signals and real `Env`. */
import { outputFileWriter, realEnv } from '../io/index.ts';
import type { Env } from '../io/index.ts';
import { EXIT_FAILED, EXIT_INTERRUPTED, type CliIo } from './runtime/context.ts';
import { onHangup, onStopSignal } from './runtime/hangup.ts';
import { errorText, type Output } from './runtime/output.ts';
import { isJson, runCli } from './run.ts';
import { processHost } from './server/serve.ts';
import { cliLogger, openFolder, openForServe } from './server/store.ts';

function outputTo(stream: NodeJS.WriteStream): Output {
  // A closed pipe (`cellar scan … | head`) is reported through `write`'s callback instead.
  stream.on('error', () => undefined);
  return {
    isTerminal: stream.isTTY,
    write: (text) =>
      new Promise((resolve) => {
        stream.write(text, (error) => resolve(error === null || error === undefined));
      }),
  };
}

/** A file that cannot be written stops a command as a closed pipe does, and goes to `onFailure`. */
function standardOutput(onFailure: (error: Error) => void): Output {
  const stream = outputTo(process.stdout);
  const writeToFile = outputFileWriter();
  if (writeToFile === null) return stream;
  return {
    async write(text) {
      try {
        writeToFile(text);
        return true;
      } catch (cause) {
        onFailure(
          new Error(`standard output is incomplete: ${(cause as Error).message}`, { cause }),
        );
        return false;
      }
    },
  };
}

/** The first Ctrl-C asks the command to stop, and a later one ends the process. */
function onInterrupt({ timers }: Env, handler: () => void, cleansUp: boolean): () => void {
  let isAsked = false;
  const ask = (): void => {
    if (isAsked) return;
    isAsked = true;
    handler();
  };
  const releases = [onStopSignal(timers, () => (isAsked ? process.exit(EXIT_INTERRUPTED) : ask()))];
  if (cleansUp) releases.push(onHangup(ask));
  return () => releases.forEach((release) => release());
}

function processIo(env: Env, stdout: Output, json: boolean): CliIo {
  const logger = cliLogger(process.env, (line) => void process.stderr.write(line), json);
  return {
    env,
    stdout,
    stderr: outputTo(process.stderr),
    // Node opens it when it is asked for; a server does not.
    get stdin() {
      return process.stdin as AsyncIterable<Uint8Array>;
    },
    get isStdinFile() {
      // Node reads a file by a ReadStream of `fs`, and a pipe or a terminal by a socket.
      return !('setNoDelay' in process.stdin);
    },
    get terminal() {
      const isTerminal = process.stdin.isTTY && process.stdout.isTTY;
      return isTerminal ? { input: process.stdin, output: process.stdout } : null;
    },
    progressStream: process.stderr.isTTY ? process.stderr : null,
    variables: process.env,
    openStore: (folder, access, role) => openFolder(env, folder, access, logger, process.env, role),
    serveHost: processHost(env, openForServe(env)),
    onInterrupt: (handler, options) => onInterrupt(env, handler, options?.cleansUp === true),
  };
}

/** Runs the command line that the process was started with; sets its exit status. */
export async function main(): Promise<void> {
  const env = realEnv();
  try {
    const argv = process.argv.slice(2);
    const failures: Error[] = [];
    const io = processIo(
      env,
      standardOutput((error) => (failures[0] ??= error)),
      isJson(argv),
    );
    process.exitCode = await runCli(argv, io);
    if (failures.length === 0) return;
    process.exitCode = EXIT_FAILED;
    await io.stderr.write(`${errorText(failures[0], isJson(argv))}\n`);
  } finally {
    await env.executor.close();
  }
}
