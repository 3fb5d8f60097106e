/** Starts Apache HBase with `serve-cluster`, and sends it the commands that Cluster.java lists. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';

export interface Cluster {
  /** `host:port` of the master (0) and of each region server. */
  readonly servers: readonly string[];
  readonly zookeeper: string;
  /** Returns the text after `ok`. Throws for `error`. Commands run one after the other. */
  command(line: string): Promise<string>;
  close(): Promise<void>;
}

/** `settings` are `key=value` entries of hbase-site.xml. Call it in the repository's root. */
export async function startCluster(
  count: number,
  settings: readonly string[] = [],
  variables: Readonly<Record<string, string>> = {},
): Promise<Cluster> {
  const script = path.resolve('test/interop/hbase-cluster/serve-cluster');
  const child = spawn(script, [String(count), ...settings], {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: { ...process.env, ...variables },
  });
  const ended = once(child, 'exit');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done === true) throw new Error('the cluster has ended');
    return line.value;
  };
  const servers: string[] = [];
  let zookeeper = '';
  for (let line = await nextLine(); !line.startsWith('ready'); line = await nextLine()) {
    const address = line.split(' ').at(-1)!;
    if (line.startsWith('zookeeper')) zookeeper = address;
    else if (/^(master|regionserver) /.test(line)) servers.push(address);
  }
  return {
    servers,
    zookeeper,
    async command(line) {
      child.stdin.write(`${line}\n`);
      const reply = await nextLine();
      if (!reply.startsWith('ok')) throw new Error(`${line}: ${reply}`);
      return reply.slice(3);
    },
    async close() {
      child.kill('SIGTERM');
      await ended;
    },
  };
}
