// The server of the Java tests: `node server.mjs DIR`. It prints its addresses, then answers each
// line of standard input (one of `commands`, and a table) with a line of JSON, and ends with that input.
import { createInterface } from 'node:readline';
import { codecs, declareTable, open, startServer } from 'cellardb';

const connection = await open(process.argv[2], {
  // The labels of the released connector's fixture must not expire.
  transactions: { label_keep_max_second: 2_000_000_000 },
});
const auth = {
  users: [{ name: 'flink', password: 'secret' }],
  tokens: [{ name: 'flink', token: 'letmein' }],
};
// Apache's HBase connector, with which the tests compare, sends no password.
const server = await startServer({ connection, port: 0, auth, trustNetwork: true });
console.log(JSON.stringify(server.addresses));

const latin1 = (bytes) => Buffer.from(bytes).toString('latin1');
const declare = (name) =>
  declareTable(connection, {
    name,
    fields: { status: codecs.text, owner: codecs.text, total: codecs.int },
    indexes: { byStatus: { on: ['status'] }, byOwner: { on: ['owner', 'total desc'] } },
  });
const commands = {
  declare: (name) => declare(name).then(() => ({})),
  async records(name) {
    const table = await declare(name);
    const read = async (source) =>
      (await source.scan().toArray()).map(({ row, values }) => `${row} ${JSON.stringify(values)}`);
    return {
      scan: await read(table),
      byStatus: await read(table.index('byStatus')),
      byOwner: await read(table.index('byOwner')),
    };
  },
  async rest() {
    const { expiry, knobs, metrics } = connection.transactions;
    await expiry.sweep(Date.now() + (knobs.label_keep_max_second + 86_400) * 1000);
    return metrics.labelsForgotten;
  },
  create: (name) => connection.admin.createTable({ name, families: ['d', 'e'] }).then(() => ({})),
  async scan(name) {
    const rows = {};
    for await (const { row, cells } of connection.table(name).scan()) {
      rows[latin1(row)] = Object.fromEntries(
        cells.map(({ family, qualifier, value, ts }) => [
          `${family}:${latin1(qualifier)}`,
          { hex: Buffer.from(value).toString('hex'), timestamp: Number(ts) },
        ]),
      );
    }
    return rows;
  },
};
for await (const line of createInterface({ input: process.stdin })) {
  const [command, table] = line.split(' ');
  console.log(JSON.stringify(await commands[command](table)));
}
process.exit(0);
