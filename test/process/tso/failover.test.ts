/**
 * `cellar tso serve` processes whose master is killed and paused under concurrent callers.
 * TSO_FAULTS sets the number of faults; CELLAR_HBASE names a cluster in place of a Cellar server.
 */
import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { startServer } from '../../../src/index.ts';
import type { RunningServer } from '../../../src/index.ts';
import { HBASE_URL, dropAll, uniqueName } from '../../support/backends.ts';
import { orderViolations } from '../../unit/storage/tso/order.ts';
import type { Grant } from '../../unit/storage/tso/order.ts';

const FAULTS = Number(process.env['TSO_FAULTS'] ?? 8);
const MAIN = fileURLToPath(new URL('../../../dist/cli/main.cjs', import.meta.url));
const WAIT = { timeout: 60_000, interval: 40 };
const table = uniqueName();
const children = new Set<ChildProcess>();
let server: RunningServer | null = null;
let url: string;

beforeAll(async () => {
  server = HBASE_URL === undefined ? await startServer() : null;
  url = HBASE_URL ?? `hbase+rpc://${server!.addresses.rpc}`;
});
afterEach(() => children.forEach((child) => child.kill('SIGKILL')));
afterAll(async () => {
  const db = await connect(url);
  await dropAll(db, table).finally(() => db.close());
  await server?.close();
});

async function serve(args: readonly string[]) {
  const child = spawn(process.execPath, [MAIN, ...args, '--port', '0', '--json']);
  children.add(child);
  let errors = '';
  child.stderr.on('data', (chunk) => (errors += chunk));
  for await (const line of createInterface(child.stdout)) {
    return { child, ...(JSON.parse(line) as { http: string; role: string }) };
  }
  throw new Error(`tso serve ended: ${errors}`);
}
type Served = Awaited<ReturnType<typeof serve>>;

async function localState({ http }: Served) {
  const response = await fetch(`${http}/api/tso?local=true`);
  return ((await response.json()) as { data: { role: string; term: number } }).data;
}

/** Waits for a master of a term after `term`. */
const masterAmong = (nodes: readonly Served[], term: number) =>
  vi.waitFor(async () => {
    const states = await Promise.all(nodes.map(localState));
    const at = states.findIndex((state) => state.role === 'master' && state.term > term);
    expect(at, 'a master').not.toBe(-1);
    return { node: nodes[at]!, term: states[at]!.term };
  }, WAIT);

/** Callers that record what they are given. */
class History {
  readonly grants: Grant[] = [];
  readonly statuses = new Set<number>();
  #time = 0;

  /** Returns whether TSOs came. */
  async ask({ http }: Served): Promise<boolean> {
    const began = this.#time++;
    const body = JSON.stringify({ count: 1 + (began % 5) });
    const answer = await fetch(`${http}/api/tso`, { method: 'POST', body })
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch(() => null); // The process was killed.
    if (answer !== null) this.statuses.add(answer.status);
    if (answer?.status !== 200) return false;
    const { first, last } = JSON.parse(answer.text).data;
    this.grants.push({ first: BigInt(first), last: BigInt(last), began, ended: this.#time++ });
    return true;
  }

  get(node: Served): Promise<void> {
    return vi.waitFor(async () => expect(await this.ask(node)).toBe(true), WAIT);
  }
}

test.skipIf(process.platform === 'win32')(
  `TSOs never repeat or go back across ${FAULTS} kills and pauses of the master`,
  { timeout: 60_000 + FAULTS * 20_000 },
  async () => {
    // Clocks differ by up to 40 s, and a window outlasts a pause: neither may be what keeps order.
    const start = (n: number) =>
      serve([
        ...['tso', 'serve', url, '--table', table, '--lease-ms', '400', '--set'],
        `tso_time_offset_debug_mode=${[20_000, 0, -20_000][n % 3]}`,
        'tso_service_window_duration_ms=10000',
      ]);
    const nodes = await Promise.all([0, 1, 2].map(start));
    const history = new History();
    let isRunning = true;
    const callers = [0, 1, 2, 0, 1, 2].map(async (at) => {
      // The delay limits the load; nothing depends on it.
      while (isRunning) await history.ask(nodes[at]!).then((ok) => delay(ok ? 40 : 100));
    });
    try {
      for (let fault = 0; fault < FAULTS; fault++) {
        const { node: old, term } = await masterAmong(nodes, 0);
        await history.get(old);
        const others = nodes.filter((node) => node !== old);
        const isKill = fault % 2 === 0;
        old.child.kill(isKill ? 'SIGKILL' : 'SIGSTOP');
        await masterAmong(others, term);
        await Promise.all(others.map((node) => history.get(node)));
        if (isKill) nodes[nodes.indexOf(old)] = await start(fault / 2);
        else {
          // These wait in its sockets, and are asked for after its successor has answered.
          const waiting = Array.from({ length: 4 }, () => history.ask(old));
          await history.get(others[0]!);
          old.child.kill('SIGCONT');
          await Promise.all([...waiting, history.get(old)]);
        }
      }
    } finally {
      isRunning = false;
    }
    await Promise.all(callers);
    const { term } = await masterAmong(nodes, 0);
    expect(orderViolations(history.grants)).toEqual([]);
    expect(term).toBeGreaterThan(FAULTS);
    expect([200, 502, 503, 504]).toEqual(expect.arrayContaining([...history.statuses]));
    console.info(`${FAULTS} faults, ${term} terms, ${history.grants.length} runs of TSOs`);
  },
);

test('the example of docs/oracle.md, and a handover at SIGTERM', async () => {
  const page = readFileSync(new URL('../../../docs/oracle.md', import.meta.url), 'utf8');
  const nodes: Served[] = [];
  let output = '';
  for (const line of /```sh\n(cellar tso [^`]*)```/.exec(page)![1]!.trim().split('\n')) {
    const args = line
      .replace(/^cellar |\s*[&#].*$/g, '')
      .replace('hbase+zk://localhost:2181/hbase', `${url} --table ${table}_docs`)
      .replace(/http:\/\/127.0.0.1:1604(\d)/, (_, at) => nodes[Number(at)]!.http)
      .split(' ');
    if (args[1] === 'serve') nodes.push(await serve(args));
    else output += (await promisify(execFile)(process.execPath, [MAIN, ...args])).stdout;
  }
  expect(nodes.map(({ role }) => role)).toEqual(['master', 'follower']);
  expect(output).toMatch(/^\d{18} … \d{18}\n[^]*role +follower/);
  nodes[0]!.child.kill('SIGTERM');
  const [status] = await once(nodes[0]!.child, 'exit');
  if (process.platform !== 'win32') expect(status).toBe(0);
  await masterAmong([nodes[1]!], 1);
});
