/** A CPU profile of the main thread, reduced to the functions with the most time of their own. */
import { Session } from 'node:inspector/promises';
import path from 'node:path';

const LINES = 25;
/** A longer gap between samples is a pause of the process between its turns. */
const GAP_MICROS_MAX = 50_000;

/** Starts profiling. Returns a function that stops it and returns the report. */
export async function startProfile(): Promise<() => Promise<string>> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.start');
  return async () => {
    const { nodes, samples = [], timeDeltas = [] } = (await session.post('Profiler.stop')).profile;
    session.disconnect();
    const frames = new Map(nodes.map(({ id, callFrame }) => [id, callFrame]));
    const micros = new Map<string, number>();
    let total = 0;
    samples.forEach((id, i) => {
      const delta = timeDeltas[i]!;
      if (delta > GAP_MICROS_MAX) return;
      const { functionName, url, lineNumber } = frames.get(id)!;
      const name = `${functionName} ${url && `${path.basename(url)}:${lineNumber + 1}`}`;
      micros.set(name, (micros.get(name) ?? 0) + delta);
      total += delta;
    });
    return [...micros]
      .sort((a, b) => b[1] - a[1])
      .slice(0, LINES)
      .map(([name, own]) => `${((100 * own) / total).toFixed(1).padStart(7)} %  ${name}`)
      .join('\n');
  };
}
