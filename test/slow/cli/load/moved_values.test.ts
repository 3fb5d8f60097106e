/** A load succeeds if its table is unique at the end, wherever the values were before. */
import { expect, test } from 'vitest';
import { codecs, declareTable, open, required } from '../../../../src/index.ts';
import { seeded } from '../../../../src/io/index.ts';
import { CliHarness, words } from '../../../support/cli.ts';
import { seeds } from '../../../support/rounds.ts';

const KEYS = [...'abcdefgh'];
const FORMATS = ['--typed --format jsonl', '--typed --format csv', '--format csv', '--json'];

function newStore(expires: boolean) {
  const cli = new CliHarness(open);
  const declaration = {
    name: 't',
    fields: { seat: required(codecs.int), x: codecs.int, y: codecs.int },
    indexes: { bySeat: { on: ['seat'], unique: true }, at: { on: ['x', 'y'], unique: true } },
    ...(expires && { expiry: 'record', ttl: '100h' }),
  };
  const on = async (work) => {
    await using db = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
    return await work(await declareTable(db, declaration));
  };
  const fill = (records) =>
    on(async (table) => {
      for (const key of KEYS) await table.delete(key);
      for (const [at, values] of records.entries()) await table.put(KEYS[at], values);
    });
  const read = () => on(async (table) => (await table.getMany(KEYS)).filter(Boolean));
  const run = (line: string, stdin = '', options = {}) =>
    cli.run(words(line), { stdin, stdinChunkBytes: 1 << 16, ...options });
  return { fill, read, run };
}

/** Returns a record for each key, with values that are unique. */
function randomRecords(random) {
  const draw = () => {
    const left = Array.from({ length: 9 }, (_, i) => i);
    return KEYS.map(() => left.splice(random.int(left.length), 1)[0]);
  };
  const [seats, places] = [draw(), draw()];
  return seats.map((seat, i) => ({ seat, x: places[i] % 3, y: Math.floor(places[i] / 3) }));
}

test.each([0, 1, 2, 3, 4, 5, 6, 7])(
  'a dump loads after its values have moved: seed %i',
  async (seed) => {
    const random = seeded(seed);
    const { fill, read, run } = newStore(seed % 8 >= 4);
    const dumped = randomRecords(random);
    await fill(dumped);
    const dump = async () => (await run(`scan t ${FORMATS[seed % 4]}`)).stdout;
    const { stdout: typed } = await run('scan t --typed --format csv');
    const before = await dump();
    await fill(randomRecords(random));
    const ran = await run(`load t - --json --batch ${1 + random.int(9)}`, before);
    expect([ran.status, ran.stderr]).toEqual([0, '']);
    const lastLine = before.split('\n').length - 1;
    const lines = lastLine - Number(before[0] !== '{');
    expect(JSON.parse(ran.stdout)).toMatchObject({ lines, lastLine });
    expect(await read()).toEqual(dumped);
    // It has the deadlines too.
    expect((await run('scan t --typed --format csv')).stdout).toBe(typed);
    expect((await run('index t --verify')).status).toBe(0);
  },
);

test.each(seeds(30))('a file with duplicates loads as its refusal says: seed %i', async (seed) => {
  const random = seeded(seed);
  const { fill, read, run } = newStore(seed % 2 === 0);
  const [olds, news] = [randomRecords(random), randomRecords(random)];
  await fill(olds);
  news[random.int(4)].seat = news[4 + random.int(4)].seat;
  const lines = news.map((one, i) => `${JSON.stringify({ _row: KEYS[i], ...one })}\n`);
  const file = `${lines.join('')}{"_row":"good","seat":99}\n`;
  const refused = await run('load t -', file);
  expect([refused.status, await read()]).toEqual([1, olds]);
  const ran = await run(`load t - ${/--max-errors \d+/.exec(refused.stderr)![0]}`, file);
  expect(ran.status, ran.stderr).toBe(0);
  const isBad = (i: number) => ran.stderr.includes(`-:${i + 1}: Record`);
  expect(await read()).toEqual(news.map((one, i) => (isBad(i) ? olds[i] : one)));
  expect((await run('index t --verify')).status).toBe(0);
});

const SWAP = '_row,seat\nc,9\na,2\nd,8\nb,1\n';
const SEATS = [1, 2, 3, 4].map((seat) => ({ seat }));

test('a duplicate does not make the lines of a swap bad', async () => {
  const { fill, read, run } = newStore(false);
  await fill(SEATS);
  expect((await run('load t - --max-errors 1', `${SWAP}e,9\n`)).status).toBe(0);
  expect(await read()).toEqual([2, 1, 9, 8].map((seat) => ({ seat })));
});

test('Ctrl-C counts no line that waits, and the same load then ends the work', async () => {
  const { fill, read, run } = newStore(false);
  await fill(SEATS);
  const ran = await run('load t - --json --batch 2', SWAP, { onInterrupt: (stop) => stop() });
  expect(JSON.parse(ran.stdout)).toMatchObject({ lines: 2, lastLine: 2, interrupted: true });
  expect((await run('load t -', SWAP)).status).toBe(0);
  expect(await read()).toEqual([2, 1, 9, 8].map((seat) => ({ seat })));
});
