/** The second process of a shared store. It responds with a time, or with the text of an error. */
import { timeTotals, type SecondRequest } from './driver.ts';
import { QUERY_STORES, type QueryStore } from './stores.ts';

let store: QueryStore | undefined;

async function handle(request: SecondRequest): Promise<number> {
  store ??= await (await QUERY_STORES[request.kind]!(request.dist)).open(request.dir, true);
  return timeTotals(store, request);
}

process.on('message', (request: SecondRequest) => {
  void handle(request)
    .catch(String)
    .then((response) => process.send!(response));
});
process.on('disconnect', () => process.exit());
