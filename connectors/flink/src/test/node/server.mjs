// The server of the Java tests: `node server.mjs DIR`. It prints its addresses, then answers each
// line of standard input (`create TABLE`, `scan TABLE`) with a line of JSON, and ends with that input.
import { createInterface } from 'node:readline';
import { open, startServer } from 'cellardb';

const connection = await open(process.argv[2], {
  // The labels of the released connector's fixture must not expire.
  transactions: { label_keep_max_second: 2_000_000_000 },
});
const auth = {
  users: [{ name: 'flink', password: 'secret' }],
  tokens: [{ name: 'flink', token: 'letmein' }],
};
const server = await startServer({ connection, port: 0, http: { api: { auth } } });
console.log(JSON.stringify(server.addresses));

const latin1 = (bytes) => Buffer.from(bytes).toString('latin1');
const commands = {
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
