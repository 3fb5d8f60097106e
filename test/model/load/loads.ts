/** Loads a random file with the command line, and returns all that its user can see. */
import { declareTable } from '../../../src/index.ts';
import { masked } from '../../support/cli.ts';
import { ToolCli } from '../../support/tool_cli.ts';
import { HOUR } from './files.ts';

/** Returns all that a reader sees. Times that depend on when the load ran are rounded to hours. */
export async function contents(db, { declaration, hasTs }, nowMs) {
  const hoursTo = (ms) => Math.round(Math.abs(Number(ms) - nowMs) / HOUR);
  const found = { cells: [], records: {}, indexes: {} };
  const { families } = await db.admin.describeTable('t');
  const own = families
    .map(({ name }) => name)
    .filter((name) => ['d', 'f', 'g', 'cart'].includes(name));
  for await (const { row, cells } of db.table('t').scan({ families: own })) {
    for (const { family, qualifier, value, ts } of cells) {
      const [key, name, text] = [row, qualifier, value].map((one) =>
        Buffer.from(one).toString('latin1'),
      );
      const shown = name === ':expiry' ? text.replace(/\d+/, hoursTo) : text;
      found.cells.push([key, family, name, shown, hasTs && ts < nowMs ? ts : hoursTo(ts)].join());
    }
  }
  if (declaration === null) return found;
  const table = await declareTable(db, declaration);
  for await (const { row, values } of table.scan()) {
    const hours = declaration.expiry && hoursTo(await table.deadline(row));
    found.records[String(row)] = { values, hours };
  }
  for (const name of Object.keys(declaration.indexes ?? {}))
    found.indexes[name] = (await table.index(name).scan().toArray()).map(({ row }) => String(row));
  return found;
}

/**
 * Returns a machine with the file and its table, whose clock starts at `nowMs` and can be advanced.
 * Each reading of the clock gains a millisecond. A record that expires whole gets no delete marker if
 * it is rewritten within one, so the cells of a repeated key would depend on the machine's speed.
 */
export async function prepare(file, nowMs, options = {}) {
  const cli = new ToolCli(options);
  const { clock } = cli.env;
  let skewMs = nowMs - clock.nowMs();
  cli.env = {
    ...cli.env,
    clock: { nowMs: () => clock.nowMs() + skewMs++, monotonicMs: () => clock.monotonicMs() },
  };
  await cli.withStore(async (db) => file.declaration && declareTable(db, file.declaration));
  await cli.writeFile('in.csv', file.content);
  return { cli, advance: (ms) => void (skewMs += ms) };
}

/** Returns the status and the messages of the load. */
export async function load(cli, file, flags) {
  const { status, stdout, stderr } = await cli.run([
    'load',
    't',
    'in.csv',
    ...file.flags,
    ...flags,
  ]);
  const errors = stderr
    .replaceAll(/^loading: .*\n/gm, '')
    .replaceAll(/clock by \d+/g, 'clock by N');
  return { status, stdout: masked(stdout), stderr: errors };
}
