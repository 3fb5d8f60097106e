// The server of the source's tests: `node store.mjs DIR OPTIONS`, with { store, server } as JSON. It
// prints its port, then runs each line of standard input, a JSON string, as the body of an async
// function of `db` and `cellar`, and prints the result as JSON. It ends with that input.
import { createInterface } from 'node:readline';
import { compileFunction } from 'node:vm';
import * as cellar from 'cellardb';

const options = JSON.parse(process.argv[3]);
const db = await cellar.open(process.argv[2], options.store);
const auth = { users: [{ name: 'flink', password: 'secret' }] };
const server = await cellar.startServer({
  connection: db,
  http: { api: { auth } },
  ...options.server,
});
console.log(server.addresses.rpc.split(':').at(-1));

for await (const line of createInterface({ input: process.stdin })) {
  const body = `return (async () => { ${JSON.parse(line)} })()`;
  const result = await compileFunction(body, ['db', 'cellar'])(db, cellar);
  console.log(JSON.stringify(typeof result === 'bigint' ? String(result) : (result ?? null)));
}
await server.close();
await db.close();
