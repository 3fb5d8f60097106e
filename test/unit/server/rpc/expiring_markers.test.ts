/** A marker with a TTL hides cells only until it expires. HBase's RPC is the way to write one. */
import { expect, test } from 'vitest';
import { memoryEnv } from '../../../../src/io/index.ts';
import { PUT, mutateRequest, valueBytes } from './messages.ts';
import { served } from './served.ts';

const DELETE_MULTIPLE_VERSIONS = 1;
const HOUR_MS = 3_600_000;
const VERSIONS = 20;
/** These stay dead, so that a read is skipping when it comes to `f:z`. */
const BEFORE = Array.from({ length: 40 }, (_, i) => `f:c${i}`);
const valuesOf = (value) => Object.fromEntries([...BEFORE, 'f:z'].map((name) => [name, value]));

test.each([
  { place: 'above', lasting: 10, expiring: VERSIONS, wanted: [{ 'f:z': `${VERSIONS}` }] },
  { place: 'below', lasting: VERSIONS, expiring: 10, wanted: [] },
])(
  'repeated reads of dead versions, with an expiring marker $place a lasting one',
  async (given) => {
    const start = Date.UTC(2030, 0, 1);
    let nowMs = start + 1000;
    const env = memoryEnv({ nowMs: () => nowMs, monotonicMs: () => nowMs });
    await using server = await served({ store: { env } });
    const table = server.store.table('t');
    for (let i = 1; i <= VERSIONS; i++) await table.put('r', valuesOf(`${i}`), { ts: start + i });
    await table.delete('r', { columns: BEFORE, ts: start + VERSIONS });
    await table.delete('r', { columns: ['f:z'], ts: start + given.lasting });
    const markers = {
      type: PUT,
      row: 'r',
      values: { 'f:z': '' },
      ts: BigInt(start + given.expiring),
      deleteType: DELETE_MULTIPLE_VERSIONS,
      attributes: { _ttl: valueBytes(BigInt(HOUR_MS)) },
    };
    await server.client.call('Mutate', mutateRequest(server.name, markers));

    for (const wanted of [[], given.wanted]) {
      for (const reversed of [false, true, false]) {
        const rows = await table.scan({ reversed }).toArray();
        expect(rows.map((row) => row.toObject())).toEqual(wanted);
        expect((await table.get('r'))?.toObject()).toEqual(wanted[0]);
      }
      nowMs += 2 * HOUR_MS;
    }
  },
);
