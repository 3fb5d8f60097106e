/** The invariant that no command makes a table's newest restorable state older. */
import { listBackups, restoreBackup } from '../../../src/tools/backup/index.ts';
import { differences, filtered, readContent, type Content } from './content.ts';
import { check, type BackupModel, type World } from './world.ts';

export const list = (world: World, dest: string) =>
  world.machine.inspect(async ({ env }) =>
    (await env.fs.stat(dest)) === null ? [] : (await listBackups(env, dest)).backups,
  );

const chainOf = (backup: BackupModel | undefined): BackupModel[] =>
  backup === undefined ? [] : [...chainOf(backup.parent), backup];

export const isIntact = (backup: BackupModel) => chainOf(backup).every(({ isHarmed }) => !isHarmed);

interface State {
  readonly dest: string;
  readonly table: string;
  readonly identity: number;
  readonly tso: bigint;
  readonly content: Content;
}

/** Returns the newest state of each table of each data folder that does not need `without`. */
export function newestStates(world: World, without?: BackupModel) {
  const states = new Map<string, State>();
  for (const [dest, models] of world.backups) {
    const chains = [...models.values()].filter(isIntact).map(chainOf);
    const usable = chains.filter((chain) => !chain.some((one) => one === without));
    for (const { identity, dir, toTso, content: last, points } of new Set(usable.flat())) {
      const certain = points.filter(({ mayLackHistory }) => mayLackHistory !== true);
      for (const { tso, content } of [...certain, { tso: toTso, content: last }]) {
        for (const table of content.keys()) {
          const key = `table ${table} of store ${identity} at ${dir} in ${dest}`;
          if (tso > (states.get(key)?.tso ?? 0n))
            states.set(key, { dest, table, identity, tso, content });
        }
      }
    }
  }
  return states;
}

/** Asserts that each of these states, or a newer one, can still be restored. */
export async function expectNoOlder(world: World, before: Map<string, State>) {
  const after = newestStates(world);
  for (const [key, state] of before) {
    if ((after.get(key)?.tso ?? 0n) >= state.tso) continue;
    check(await restoresFromLog(world, state), `the newest state of ${key} is lost`);
  }
}

/** The model knows only some points of an incremental backup, so a restore has the last word. */
async function restoresFromLog(world: World, { dest, table, identity, tso, content }: State) {
  const expected = filtered(content, (name) => name === table);
  for (const { id, toTso } of await list(world, dest)) {
    if (toTso < tso || world.backups.get(dest)!.get(toTso)!.identity !== identity) continue;
    const options = { id, asOf: tso, tables: [table], transactions: 'leave' } as const;
    const found = await world.machine
      .inspect(async (process) => {
        await restoreBackup(process.env, dest, '/restored', options);
        return readContent(await process.open('/restored'));
      })
      .catch(() => null);
    if (found !== null && differences(expected, found).length === 0) return true;
  }
  return false;
}
