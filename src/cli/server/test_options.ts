/** The options of `cellar serve` with which a test kit stands in for a cluster and its outages. */
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import type { StoreConnection } from '../../embedded/index.ts';
import { Mutex, toError } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { IllegalArgumentException, shown } from '../../base/model/index.ts';
import type { Connection } from '../../base/model/index.ts';
import { MovableStore, REPLY_PREFIX, classesOfJvm } from '../../server/index.ts';
import type { ClusterFolders, MountedFs, RestartableServer } from '../../server/index.ts';
import type { UserClasses } from '../../protocol/hbase/index.ts';
import type { ServeHost } from '../runtime/host.ts';

export interface TestFlags extends ClusterFolders {
  readonly inputCommands?: boolean;
  readonly dir?: string;
}

export function addTestFlags(serve: Command): void {
  serve
    .option('--input-commands', 'obey stop, kill and start on standard input: for tests of outages')
    .option(
      '--default-fs <URI=DIR>',
      "map the clients' fs.defaultFS to DIR, from which bulk loads move their files",
      parseMount,
    )
    .option(
      '--snapshot-dir <DIR>',
      "export the snapshots that HBase's clients take to DIR, laid out as hbase.rootdir",
      parseFolder,
    );
}

function parseMount(text: string): MountedFs {
  const [, uri, dir] = /^([a-z][a-z\d+.-]*:\/\/[^/=]+)\/?=(.+)$/.exec(text) ?? [];
  if (uri === undefined || dir === undefined)
    throw new InvalidArgumentError('not scheme://name=DIR');
  return { uri, dir };
}

function parseFolder(text: string): string {
  if (text === '') throw new InvalidArgumentError('not a folder');
  return text;
}

/** Returns the kit that has started this server and holds its standard streams, if any. */
export function kitOf(flags: TestFlags, host: ServeHost): string | undefined {
  return flags.inputCommands === true ? host.variables?.['CELLAR_KIT'] : undefined;
}

/** Returns the classes of the Java kit's JVM; undefined for any other server. */
export function classesOf(flags: TestFlags, host: ServeHost): UserClasses | undefined {
  if (kitOf(flags, host) !== 'java' || host.blockingExchange === undefined) return undefined;
  return classesOfJvm(host.blockingExchange(REPLY_PREFIX));
}

/** Opens the store of a kit's server in memory, whose clock may move; undefined for any other. */
export async function openMovable(
  flags: TestFlags,
  host: ServeHost,
  open: (env: Env) => Promise<Connection>,
): Promise<MovableStore | undefined> {
  if (kitOf(flags, host) === undefined || flags.dir !== undefined) return undefined;
  return MovableStore.open(host.env.clock, (env) => open(env) as Promise<StoreConnection>);
}

const ADVANCE_CLOCK = /^advance-clock (\S+)$/;

const COMMANDS = new Map<string, (server: RestartableServer) => Promise<unknown>>([
  ['stop', (server) => server.stop()],
  ['kill', (server) => server.kill()],
  ['start', (server) => server.start()],
  ['start-zookeeper', (server) => server.startZooKeeper()],
]);

/**
 * Runs each line of standard input as a command, and reports its outcome in a line of standard
 * output. Returns a function that ends this and waits for the commands.
 */
export function obeyInput(
  server: RestartableServer,
  movable: MovableStore | undefined,
  host: ServeHost,
): () => Promise<void> {
  const mutex = new Mutex();
  const release = host.onInputLine?.((line) => {
    const command = line.trim();
    if (command === '') return;
    void mutex.run(async () => {
      const error = await runCommand(server, movable, command).then(
        () => null,
        (cause: unknown) => toError(cause).message,
      );
      host.stdout.write(`${JSON.stringify({ command, error })}\n`);
    });
  });
  return async () => {
    release?.();
    await mutex.settled();
  };
}

async function runCommand(
  server: RestartableServer,
  movable: MovableStore | undefined,
  command: string,
): Promise<void> {
  const ms = ADVANCE_CLOCK.exec(command)?.[1];
  if (ms !== undefined) {
    if (movable !== undefined) return movable.advance(Number(ms));
    throw new IllegalArgumentException(
      'the clock moves only in a server that a test kit has started, with its store in memory',
    );
  }
  const run = COMMANDS.get(command);
  if (run === undefined) {
    const known = [...COMMANDS.keys()].join(', ');
    throw new IllegalArgumentException(`unknown command ${shown(command)}; give one of ${known}`);
  }
  await run(server);
}
