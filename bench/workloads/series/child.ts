/** The process of one store in the benchmark `series`. */
import path from 'node:path';
import type * as Cellar from '../../../src/index.ts';
import type * as Testing from '../../../src/testing/index.ts';
import { ROOT } from '../../harness/common/peers.ts';
import { settle } from '../../harness/run/settle.ts';
import { TUNED_PRAGMAS } from '../embedded/stores/index.ts';
import { importCellar } from '../embedded/stores/cellar.ts';
import { openSqlite } from '../embedded/stores/sqlite.ts';
import { SeriesDriver } from './driver.ts';
import type { Turn } from './driver.ts';
import { START_MS } from './fleet.ts';
import { seriesInCellar, seriesInSqlite } from './stores.ts';
import type { SeriesStore } from './stores.ts';

const [name, folder, devices, clockName] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
];

async function openCellar(): Promise<SeriesStore> {
  const dist = path.join(ROOT, 'dist');
  const library = await importCellar<typeof Cellar>(dist);
  const { TestClock } = await importCellar<typeof Testing>(dist, 'testing');
  const clock = new TestClock(START_MS);
  const db = await library.open(folder, { env: { ...library.realEnv(), clock } });
  return seriesInCellar(library, db, clock);
}

function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

const store =
  name === 'cellar'
    ? await openCellar()
    : seriesInSqlite(openSqlite(path.join(folder, 'db'), TUNED_PRAGMAS));
const elapsedMs = clockName === 'cpu' ? processorMs : () => performance.now();
const driver = new SeriesDriver(store, Number(devices), elapsedMs);
process.on('message', (turn: Turn) => {
  void driver.take(turn).then(async (outcome) => {
    if (turn === 'tidy') await settle(() => processorMs() / 1000);
    process.send!(outcome);
  });
});
process.send!({});
