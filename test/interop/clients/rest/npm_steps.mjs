// Prints what the npm package `hbase` gets from a REST gateway: node npm_steps.mjs FOLDER URL.
import { createRequire } from 'node:module';
import path from 'node:path';
import { promisify } from 'node:util';

const [folder, url] = process.argv.slice(2);
const { hostname: host, port } = new URL(url);
const client = createRequire(path.join(folder, 'package.json'))('hbase')({ host, port });
const name = 'rest_npm';
const table = client.table(name);

/** Calls a method and prints its result, or the part that `show` takes of it. */
async function step(target, method, args = [], show = (result) => result) {
  // The client changes its arguments.
  const call = `${method} ${JSON.stringify(args)}`;
  const result = await promisify(target[method].bind(target))(...args).then(
    show,
    (error) => `status ${error.code}`,
  );
  console.log(call, JSON.stringify(result));
}

await step(client, 'version', [], (version) => Object.keys(version).sort());
await step(client, 'version_cluster', [], ({ Version }) => /^2\.\d/.test(Version));
await step(client, 'status_cluster', [], Object.keys);
await step(table, 'exists');
await step(table, 'create', [{ ColumnSchema: [{ name: 'f', VERSIONS: 3 }] }]);
await step(table, 'update', [{ ColumnSchema: [{ name: 'g', TTL: 1e9 }] }]);
await step(table, 'exists');
await step(client, 'tables', [], (tables) => tables.filter((one) => one.name === name));
await step(table, 'schema', [], ({ ColumnSchema }) => ColumnSchema);
await step(table, 'regions', [], ({ Region }) => Region.map(Object.keys));
await step(table.row('r1'), 'put', [
  ['f:a', 'f:b'],
  ['one', 'zwölf'],
  [10, 11],
]);
const cells = ['r1', 'r2', 's1'].map((key) => ({ key, column: 'f:a', timestamp: 20, $: key }));
await step(table.row(null), 'put', [cells]);
await step(table.row('r1'), 'get');
await step(table.row('r1'), 'get', ['f:a', { v: 3 }]);
await step(table.row('r1'), 'get', [['f:a', 'f:b'], { start: 5, end: 15 }]);
await step(table.row('r*'), 'get');
await step(table.row('none'), 'get');
await step(table.row('r2'), 'exists', ['f:b']);
await step(table, 'scan', [{ batch: 2, startRow: 'r1', endRow: 's' }]);
const comparator = { type: 'RegexStringComparator', value: '^r\\d' };
await step(table, 'scan', [
  { column: 'f:a', filter: { type: 'ValueFilter', op: 'EQUAL', comparator } },
]);
await step(table.row('r1'), 'delete', ['f:a']);
await step(table.row('r2'), 'delete');
await step(table, 'scan');
await step(table, 'delete');
await step(table, 'schema');
