/** The targets that a command can have. Apache HBase takes part when CELLAR_HBASE has its URL. */
import { randomBytes } from 'node:crypto';
import { expect } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { openEmbedded } from '../../src/embedded/index.ts';
import { startServer } from '../../src/server/index.ts';
import type { ServerAddresses, ServerOptions } from '../../src/server/index.ts';
import { HBASE_URL, dropAll } from './backends.ts';
import { CliHarness, words } from './cli.ts';
import type { Ran } from './cli.ts';

export interface Reached extends AsyncDisposable {
  readonly cli: CliHarness;
  /** Begins the name of every table, snapshot and namespace; `@` stands for it in both directions. */
  readonly prefix: string;
  run(command: string, isTerminal?: boolean): Promise<Ran>;
  /** Returns the output of a command that must succeed without a word on standard error. */
  ok(command: string): Promise<string>;
}

function reached(cli: CliHarness, flags: string[], close: (prefix: string) => Promise<void>) {
  const prefix = `commands_${randomBytes(4).toString('hex')}`;
  const run = async (command: string, isTerminal = false): Promise<Ran> => {
    const ran = await cli.run([...words(command.replaceAll('@', prefix)), ...flags], {
      variables: {},
      isTerminal,
    });
    const [stdout, stderr] = [ran.stdout, ran.stderr].map((text) => text.replaceAll(prefix, '@'));
    return { status: ran.status, stdout: stdout!, stderr: stderr! };
  };
  const ok = async (command: string): Promise<string> => {
    const { status, stdout, stderr } = await run(command);
    // Slow steps report their progress.
    expect([command, status, stderr.replace(/^\w+ing .*\n/gm, '')]).toEqual([command, 0, '']);
    return stdout;
  };
  return { cli, prefix, run, ok, [Symbol.asyncDispose]: () => close(prefix) };
}

export const onFolder = async (): Promise<Reached> =>
  reached(new CliHarness(openEmbedded), ['--data', 'store'], () => Promise.resolve());

/** Serves the folder `store`. Without `url` the commands name the folder. */
export async function onServer(
  options: ServerOptions,
  url?: (addresses: ServerAddresses) => string,
) {
  const cli = new CliHarness(openEmbedded);
  const store = await openEmbedded('store', { env: cli.env, logSegmentBytes: 65_536 });
  // The disk is simulated, so it has no secret by which --data could name any path.
  const server = await startServer({ allowedPaths: ['/'], ...options, connection: store });
  const flags = url === undefined ? ['--data', 'store'] : ['--server', url(server.addresses)];
  return { ...reached(cli, flags, () => server.close().then(() => store.close())), store, server };
}

export async function onHBase(): Promise<Reached> {
  return reached(new CliHarness(openEmbedded), ['--server', HBASE_URL!], async (prefix) => {
    await using db = await connect(HBASE_URL!);
    await dropAll(db, prefix);
  });
}

const FREE = { port: 0 };
export const OWN_PORTS: ServerOptions = { rpc: FREE, zookeeper: FREE, http: FREE };

export interface TargetCase {
  readonly name: string;
  readonly start: () => Promise<Reached>;
  readonly lacks?: 'http' | 'engine';
}

export const TARGETS: readonly TargetCase[] = [
  { name: 'a served folder', start: () => onServer(OWN_PORTS) },
  { name: 'a folder served without HTTP', start: () => onServer({ rpc: FREE }), lacks: 'http' },
  {
    name: 'http, without RPC',
    start: () => onServer({ http: { ...FREE, rpcTunnel: true } }, ({ http }) => http!),
  },
  { name: 'hbase+rpc', start: () => onServer(OWN_PORTS, ({ rpc }) => `hbase+rpc://${rpc}`) },
  { name: 'hbase+zk, one port', start: () => onServer(FREE, ({ rpc }) => `hbase+zk://${rpc}`) },
  ...(HBASE_URL === undefined
    ? []
    : [{ name: 'Apache HBase', start: onHBase, lacks: 'engine' as const }]),
];
