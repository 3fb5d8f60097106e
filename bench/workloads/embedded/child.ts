/** The process of one embedded store. It responds to each request of its parent with one message. */
import { ApplicationDriver } from '../applications/driver.ts';
import { APPLICATION_STORES } from '../applications/stores.ts';
import { LEVEL_STORES, LevelDriver } from '../level/driver.ts';
import { QueryDriver } from '../queries/driver.ts';
import { QUERY_STORES } from '../queries/stores.ts';
import { BOOKS_STORES, BooksDriver } from '../transactions/driver.ts';
import type { Sample, Turn } from '../../harness/run/plan.ts';
import { startProfile } from './profile.ts';
import type { StoreOptions } from './store.ts';
import { STORES } from './stores/index.ts';
import { StoreTurns } from './turns.ts';

export type Request =
  | { readonly open: string; readonly options: StoreOptions }
  | { readonly turn: Turn }
  | { readonly profile: string | null }
  | { readonly close: true };

export interface Response {
  readonly sample?: Sample;
  readonly error?: string;
}

let driver: StoreTurns | ApplicationDriver | QueryDriver | BooksDriver | LevelDriver;
let printProfile: () => Promise<void>;

async function handle(request: Request): Promise<Response> {
  if ('turn' in request) return { sample: await driver.take(request.turn) };
  if ('open' in request && request.options.layout.application !== undefined) {
    driver = new ApplicationDriver(APPLICATION_STORES[request.open]!, request.options);
  } else if ('open' in request && request.options.layout.isQueried) {
    const { options } = request;
    const product = await QUERY_STORES[request.open]!(options.dist);
    driver = new QueryDriver(request.open, product, options);
  } else if ('open' in request && request.options.layout.books !== undefined) {
    const { options } = request;
    const store = await BOOKS_STORES[request.open]!(options.layout.books!, options);
    driver = new BooksDriver(store, options.layout);
  } else if ('open' in request && request.options.layout.isLevel) {
    const { options } = request;
    driver = new LevelDriver(await LEVEL_STORES[request.open]!(options.dist), options);
  } else if ('open' in request) {
    const { options } = request;
    const open = STORES[request.open]!;
    const reopen = (): ReturnType<typeof open> => open({ ...options, create: false });
    driver = new StoreTurns(await open(options), options.layout, reopen);
  } else if ('close' in request) {
    await driver.close();
  } else if (request.profile === null) {
    await printProfile();
  } else {
    const stop = await startProfile();
    printProfile = async () => console.log(`profile of ${request.profile}\n${await stop()}`);
  }
  return {};
}

process.on('message', (request: Request) => {
  void handle(request)
    .catch((error: unknown): Response => ({ error: String(error) }))
    .then((response) => process.send!(response));
});
process.on('disconnect', () => process.exit());
