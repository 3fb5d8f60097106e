/** A reader that keeps a copy of what a watch of table `t` yields. */
import { onTestFinished, vi } from 'vitest';
import { codecs, declareTable } from '../../src/index.ts';
import type { Env } from '../../src/io/index.ts';

export const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();

/** Returns a watch of column `f:q`, whose text is a record's value. */
export const watchOf = async (db, { declaration = {}, ...options } = {}) =>
  (
    await declareTable(db, { name: 't', family: 'f', fields: { q: codecs.text }, ...declaration })
  ).watch(options);

/** `pause` runs after each event. `strays` has the deletes of records that the copy lacked. */
export function copyOf(db, more = {}, pause = (): unknown => undefined) {
  const stop = new AbortController();
  const copy = { records: new Map(), isReady: false, resets: 0, strays: [], error: null };
  const ended = (async () => {
    for await (const event of await watchOf(db, { signal: stop.signal, ...more })) {
      if (event.kind === 'put') copy.records.set(textOf(event.key), event.values.q);
      else if (event.kind === 'ready') copy.isReady = true;
      else if (event.kind === 'reset')
        Object.assign(copy, { records: new Map(), isReady: false, resets: copy.resets + 1 });
      else if (!copy.records.delete(textOf(event.key))) copy.strays.push(textOf(event.key));
      await pause();
    }
  })().catch((error) => (copy.error = error));
  onTestFinished(async () => {
    stop.abort();
    await ended;
  });
  return copy;
}

/** Runs `rewrite` until it has written its files. Resolves to the function that lets it end. */
export async function holdInstall({ executor }: Env, rewrite: () => Promise<unknown>) {
  const [written, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const run = executor.run.bind(executor);
  const spy = vi.spyOn(executor, 'run').mockImplementationOnce(async (job) => {
    const output = await run(job);
    written.resolve();
    await resumed.promise;
    return output;
  });
  onTestFinished(() => resumed.resolve());
  const ended = rewrite();
  // It may find nothing to do.
  await Promise.race([written.promise, ended]);
  spy.mockRestore();
  return () => (resumed.resolve(), ended);
}
