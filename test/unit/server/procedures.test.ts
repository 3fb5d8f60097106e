/** Procedures: at once, later, repeated, failed; on a clock that is stepped. */
import { describe, expect, test } from 'vitest';
import { simEnv } from '../../../src/io/index.ts';
import { RegionTooBusyException, TableNotFoundException } from '../../../src/base/model/index.ts';
import { Procedures } from '../../../src/server/master/procedures.ts';

const request = (nonce: string | null = null, failsLater = false) => ({
  kind: 'SomeProcedure',
  owner: 'me',
  nonce,
  failsLater,
});

function make() {
  const env = simEnv({ seed: 1 });
  return { env, procedures: new Procedures(env) };
}

/** The state, and the class of the failure. */
function stateOf(procedures: Procedures, id: number): [number, string | null] {
  const { state, failure } = procedures.result(id);
  return [state ?? -1, failure?.cause?.className ?? null];
}

describe('procedures', () => {
  test('quick work is done before the response', async () => {
    const { env, procedures } = make();
    const id = await env.drive(procedures.run(request(), () => env.timers.sleep(10)));
    expect(stateOf(procedures, id)).toEqual([2, null]);
    expect(stateOf(procedures, id + 1)).toEqual([0, null]);
  });

  test('work that takes long is polled for', async () => {
    const { env, procedures } = make();
    const id = await env.drive(procedures.run(request(), () => env.timers.sleep(60_000)));
    expect(stateOf(procedures, id)).toEqual([1, null]);
    await env.drive(env.timers.sleep(60_000));
    expect(stateOf(procedures, id)).toEqual([2, null]);
  });

  test('an early failure is in the response, and a late one in the result', async () => {
    const { env, procedures } = make();
    const fails = (afterMs: number) => async (): Promise<void> => {
      await env.timers.sleep(afterMs);
      throw new TableNotFoundException('t');
    };
    await expect(env.drive(procedures.run(request(), fails(10)))).rejects.toThrow('t');
    const later = await env.drive(procedures.run(request(), fails(20_000)));
    await env.drive(env.timers.sleep(60_000));
    const missing = 'org.apache.hadoop.hbase.TableNotFoundException';
    expect(stateOf(procedures, later)).toEqual([2, missing]);
    const told = await env.drive(procedures.run(request(null, true), fails(10)));
    expect(stateOf(procedures, told)).toEqual([2, missing]);
  });

  test('a repeat joins the first, whether it runs or has ended', async () => {
    const { env, procedures } = make();
    let runs = 0;
    const work = async (): Promise<void> => {
      runs++;
      await env.timers.sleep(20_000);
    };
    const first = await env.drive(procedures.run(request('1 2'), work));
    expect(await env.drive(procedures.run(request('1 2'), work))).toBe(first);
    await env.drive(env.timers.sleep(60_000));
    expect(await env.drive(procedures.run(request('1 2'), work))).toBe(first);
    expect(await env.drive(procedures.run(request('1 3'), work))).not.toBe(first);
    expect(runs).toBe(2);
  });

  test('are listed, and forgotten when there are many', async () => {
    const { env, procedures } = make();
    for (let i = 0; i < 1100; i++) {
      await env.drive(procedures.run(request(`1 ${i}`), () => Promise.resolve()));
    }
    const list = procedures.list();
    expect(list).toHaveLength(1000);
    expect(list[0]!.className).toBe('org.apache.hadoop.hbase.master.procedure.SomeProcedure');
    expect(list.at(-1)!.procId).toBe(1100);
  });
});

test('a repeated request runs again only after a retryable failure', async () => {
  const { env, procedures } = make();
  const run = (nonce: string, error: Error | null): Promise<number> =>
    env.drive(
      procedures.run(request(nonce), () => (error ? Promise.reject(error) : Promise.resolve())),
    );
  await expect(run('1 1', new RegionTooBusyException('busy'))).rejects.toThrow('busy');
  expect(stateOf(procedures, await run('1 1', null))).toEqual([2, null]);
  await expect(run('1 2', new TableNotFoundException('gone'))).rejects.toThrow('gone');
  await expect(run('1 2', null)).rejects.toThrow('gone');
});
