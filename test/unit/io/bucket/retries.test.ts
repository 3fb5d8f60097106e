/** The manual's rule for deadlines and retries, in simulated time. */
import { expect, test } from 'vitest';
import { sendWithRetries } from '../../../../src/io/bucket/retries.ts';
import { simEnv } from '../../../../src/io/index.ts';

const silence = () => new Promise(() => undefined);
const fail = (kind) => Promise.reject(new Error(kind));

/** Sends one request. `serve` gets the number of the copy, and the tools of the simulation. */
async function request(serve, { abortAtMs = Infinity, ...options } = {}) {
  const env = simEnv({ seed: 1 });
  const startMs = env.clock.monotonicMs();
  const now = () => env.clock.monotonicMs() - startMs;
  const sleep = (ms) => env.timers.sleep(ms);
  const caller = new AbortController();
  if (abortAtMs < Infinity) env.timers.after(abortAtMs, () => caller.abort(new Error('closed')));
  const copies = [];
  const classify = (error) => error.message;
  const rule = { classify, signal: caller.signal, ...options };
  const sent = sendWithRetries(env, rule, ({ controller, onProgress }) =>
    serve(copies.push(controller.signal), { now, sleep, onProgress, copies }),
  );
  const outcome = await env.drive(sent.catch((error) => error.code ?? error.message));
  const ms = now();
  await env.drive(sleep(600_000));
  return { outcome, ms, aborted: copies.map(({ aborted }) => aborted) };
}

test.each(['busy', 'broken'])('a request outlasts nine %s seconds, but no minute', async (kind) => {
  const failFor = (ms) => request(async (_, { now }) => (now() < ms ? fail(kind) : 'ok'));
  expect(await failFor(9000)).toMatchObject({ outcome: 'ok' });
  const { outcome, ms, aborted } = await failFor(60_000);
  expect([outcome, ms < 12_000, aborted.length < 20]).toEqual([kind, true, true]);
});

test.each([
  ['final', {}, 1],
  ['broken', {}, 3],
  ['broken', { attempts: 7 }, 7],
])('a slow %s failure with %j takes %i attempts', async (kind, options, count) => {
  const serve = (_, { sleep, onProgress }) => {
    const seconds = Array.from({ length: 11 }, (__, i) => sleep(1000 * (i + 1)).then(onProgress));
    return Promise.all(seconds).then(() => fail(kind));
  };
  expect(await request(serve, options)).toMatchObject({
    outcome: kind,
    aborted: { length: count },
  });
});

test.each([
  [1, 2000],
  [2, 6000],
])('%i lost requests cost %i ms, and their connections are closed', async (lost, ms) => {
  expect(await request(async (copy) => (copy <= lost ? silence() : 'ok'))).toEqual({
    outcome: 'ok',
    ms,
    aborted: [...Array(lost).fill(true), false],
  });
});

test('a slow reply counts, even if the server refuses the copies', async () => {
  const serve = (copy, { sleep }) => (copy === 1 ? sleep(19_000).then(() => 'ok') : fail('final'));
  expect(await request(serve)).toMatchObject({ outcome: 'ok', ms: 19_000 });
});

test('an upload goes on while it moves, and gets the link for itself', async () => {
  const { outcome } = await request(async (copy, { sleep, onProgress, copies }) => {
    if (copy > 1) return silence();
    for (let step = 1; step <= 100; step++) {
      await sleep(15_000);
      onProgress(step << 16);
      expect(copies.filter(({ aborted }) => !aborted)).toEqual([copies[0]]);
    }
    // The last megabytes leave the network's buffers unseen.
    await sleep(60_000);
    return 'ok';
  });
  expect(outcome).toBe('ok');
});

/** A proxy takes each copy at once, and passes 100 KiB a second on for all of them together. */
const uploadThroughProxy = (kib) =>
  request(async (_, { sleep, onProgress, copies }) => {
    onProgress(kib << 10);
    for (let left = kib; left > 0; left -= 100 / copies.length) await sleep(1000);
    return 'ok';
  });

test('an upload that spends five seconds in buffers is not slowed by copies', async () => {
  expect(await uploadThroughProxy(500)).toEqual({ outcome: 'ok', ms: 5000, aborted: [false] });
});

test('a slow upload is not cut off because of its own copy', async () => {
  expect(await uploadThroughProxy(4000)).toMatchObject({ outcome: 'ok', aborted: [false, true] });
});

test('a lost upload is sent again within the time of a close', async () => {
  const serve = async (copy, { onProgress }) => {
    onProgress(8 << 20);
    return copy === 1 ? silence() : 'ok';
  };
  expect(await request(serve)).toMatchObject({ outcome: 'ok', ms: 6000 });
});

test('a silent server fails the request', async () => {
  expect(await request(silence)).toMatchObject({
    outcome: 'ETIMEDOUT',
    aborted: Array(9).fill(true),
  });
});

test.each([silence, () => fail('busy')])('a signal ends a request at once: %#', async (serve) => {
  expect(await request(serve, { abortAtMs: 50 })).toMatchObject({
    outcome: 'closed',
    ms: 50,
    aborted: { length: 1 },
  });
});
