/** What the part `applications` asks of a store. */
import { expect, test } from 'vitest';
import { ApplicationDriver } from '../../../bench/workloads/applications/driver.ts';
import type { Profile } from '../../../bench/workloads/applications/store.ts';
import { planPart } from '../../../bench/harness/run/workloads.ts';

const { layout, workloads } = planPart('applications', { rows: 0.01, time: 0.001 }).find(
  ({ id }) => id === 'profiles',
)!;
const turnOf = (id: string) => workloads.find((one) => one.id === id)!.turns[0]!;

/** Returns a driver that has filled a store in a map, and the keys that timed gets then ask for. */
async function filled() {
  const [records, reads] = [new Map<string, Profile>(), [] as string[]];
  const store = {
    putPerson: (key: string, profile: Profile) => records.set(key, profile),
    getPerson: (key: string) => records.get(key),
    getVisits: (key: string) => (reads.push(key), records.get(key)!.visits),
  };
  const driver = new ApplicationDriver(() => store, { dir: '', dist: '', layout });
  await driver.take(turnOf('puts'));
  return { driver, records, reads };
}

test('profiles have every combination of absent fields, and text that is not ASCII', async () => {
  const profiles = [...(await filled()).records.values()];
  expect(new Set(profiles.map((one) => Object.keys(one).join())).size).toBe(32);
  expect(profiles.filter(({ name }) => Buffer.byteLength(name) === name.length)).toEqual([]);
});

test('the first gets are as many as a fifth of the rows', async () => {
  const { driver, reads } = await filled();
  await driver.take(turnOf('first-gets'));
  expect(reads).toHaveLength(layout.rows / 5);
});

test.each([
  ['loses an optional field', (one: Profile) => ({ ...one, city: undefined })],
  ['invents one', (one: Profile) => ({ age: 0, ...one })],
  ['garbles text', (one: Profile) => ({ ...one, name: Buffer.from(one.name).toString('latin1') })],
])('a store that %s fails', async (_, damage) => {
  const { driver, records } = await filled();
  for (const [key, profile] of records) records.set(key, damage(profile));
  await expect(driver.take(turnOf('gets'))).rejects.toThrow('deep-equal');
});
