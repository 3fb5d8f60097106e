/** Forks, exports and imports. */
import { EXPORT_MARKER } from '../../../src/storage/manifest/index.ts';
import { verifyExport } from '../../../src/tools/export/index.ts';
import { filtered, overlaid, type Content } from './content.ts';
import { check, isPlain, STORES, type Draw, type World } from './world.ts';

const EXPORT_FOLDERS = ['/e0', '/e1'];

/** After a command that builds a store: it is there and whole, or not there at all. */
export async function adoptNewStore(
  world: World,
  dir: string,
  kind: string,
  allowed: Content[],
  origin: number | undefined,
) {
  const exists = (await world.machine.files(dir)).size > 0;
  check(kind === 'interrupted' || exists === (kind === 'done'), `${kind}, but ${dir}: ${exists}`);
  if (!exists) return;
  check(allowed.length > 0, `${dir} was made from a backup that nobody chose`);
  Object.assign(world.newStore(dir, new Map()), { mayHavePending: true, origin });
  await world.expect(dir, allowed);
}

export const fork: Draw = (world) => {
  const from = world.pickStore(() => true);
  const to = world.pick(STORES.filter((dir) => dir !== from));
  if (from === undefined || to === undefined) return null;
  const run = async () => {
    const store = world.stores.get(from);
    // A fork links files without reading them, and so has the damage of its origin.
    if (store?.damage !== null) return;
    const isVacant = !world.stores.has(to);
    const outcome = await world.attemptOn(
      from,
      (db, { work }) => db.backups.fork(to, work),
      isVacant && isPlain(store) && store.content.size > 0,
    );
    await world.expectUnchanged(from);
    if (isVacant) return adoptNewStore(world, to, outcome.kind, [store.content], store.identity);
    check(outcome.kind !== 'done', 'a fork went into a store');
    await world.expectUnchanged(to);
  };
  return { text: `fork ${from} to ${to}`, targets: [from, to], run };
};

export const exportTables: Draw = (world) => {
  const dir = world.pickStore((store) => store.content.size > 0);
  if (dir === undefined) return null;
  const out = world.pick(EXPORT_FOLDERS)!;
  const format = world.pick(['sequencefile', 'hfile', 'jsonl', 'csv'] as const)!;
  const clears = world.random.chance(0.7);
  const run = async () => {
    const store = world.stores.get(dir);
    if (store === undefined || store.damage?.isTouched === true) return;
    if (clears && world.exports.delete(out)) await world.machine.remove(out);
    const isVacant = !world.exports.has(out);
    const before = [...(await world.machine.files(out))].join();
    const outcome = await world.attemptOn(
      dir,
      (db, { work }) => db.backups.export(null, out, { format, ...work }),
      isVacant && isPlain(store) && store.content.size > 0,
    );
    await world.expectUnchanged(dir);
    if (!isVacant) {
      check(outcome.kind !== 'done', 'an export went into the folder of another');
      return check([...(await world.machine.files(out))].join() === before, `${out} has changed`);
    }
    const isWhole = await world.machine.inspect(async ({ env }) => {
      if ((await env.fs.stat(`${out}/_cellar.json`)) === null) return false;
      const { faults } = await verifyExport(env, out);
      check(faults.length === 0, `the export does not verify: ${JSON.stringify(faults)}`);
      // Until its last step an export may be repeated, and so replaced.
      return (await env.fs.stat(`${out}/${EXPORT_MARKER}`)) === null;
    });
    check(outcome.kind === 'interrupted' || isWhole === (outcome.kind === 'done'), 'no export');
    if (isWhole) world.exports.set(out, { id: world.next(), content: store.content });
  };
  return { text: `export ${dir} to ${out} as ${format}`, targets: [dir, out], run };
};

export const importTable: Draw = (world) => {
  const dir = world.pickStore();
  const [from, exported] = world.pick(world.exports) ?? [];
  if (dir === undefined || from === undefined || exported === undefined) return null;
  const { content } = world.stores.get(dir)!;
  const name = world.pick([...exported.content.keys()].filter((one) => !content.has(one)));
  if (name === undefined) return null;
  const origin = `export ${exported.id}`;
  const run = async () => {
    const store = world.stores.get(dir);
    if (store?.damage !== null || world.exports.get(from) !== exported) return;
    if (store.content.has(name) && store.unfinished.get(name) !== origin) return;
    const [before, sinceMs] = [store.content, world.machine.nowMs];
    const after = overlaid(
      before,
      filtered(exported.content, (one) => one === name),
    );
    const outcome = await world.attemptOn(
      dir,
      (db, { work }) =>
        db.backups.import(from, { tables: [name], create: true, batch: 2, ...work }),
      isPlain(store),
    );
    const unsure = outcome.kind === 'interrupted' ? [name] : [];
    await world.expect(dir, [outcome.kind === 'done' ? after : before], unsure);
    world.noteWrites(store, sinceMs, [before, after]);
    if (outcome.kind === 'done') store.unfinished.delete(name);
    else if (unsure.length > 0 && store.content.has(name)) store.unfinished.set(name, origin);
  };
  return { text: `import ${name} of ${from} into ${dir}`, targets: [dir, from], run };
};
