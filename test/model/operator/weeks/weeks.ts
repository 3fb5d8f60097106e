/**
 * The theme `weeks`: automatic backups into a folder or a bucket, with short runs, crashes, outages,
 * lost folders, copies and old volumes. promises.ts has what is asserted.
 */
import { BackupException, listBackups, restoreBackup } from '../../../../src/tools/backup/index.ts';
import { entriesOf } from '../../../../src/tools/backup/chain/format.ts';
import type { Journal } from '../../sim/journal.ts';
import {
  expectKept,
  expectNoEarlyPrune,
  expectNotHidden,
  expectTrue,
  tryRestore,
} from './promises.ts';
import { DAY, MINUTE, Site, type Copy } from './site.ts';

type Event = (site: Site, copy: Copy) => Promise<void>;

/** An event costs about as much as so many commands of the other themes. */
const STEPS_PER_EVENT = 4;

const pick = <T>({ random }: Site, items: readonly T[]) => items[random.int(items.length)]!;

const run: Event = async (site, copy) => {
  await site.open(copy);
  if (site.random.chance(0.7)) await site.write(copy);
  await site.pass(site.random.chance(0.5) ? MINUTE : MINUTE + site.random.int(6 * DAY));
  // Each store needs an interval to notice what the other has done.
  if (site.running.length > 1) for (let i = 0; i < 2; i++) await site.pass(MINUTE);
  const judged = pick(site, site.running);
  if (site.random.chance(0.3)) await site.write(judged);
  await expectTrue(site, judged, judged.db!.status().backup, true);
};

const shortRun: Event = async (site, copy) => {
  await site.pass(site.random.int(4 * DAY));
  await site.open(copy);
  if (site.random.chance(0.7)) await site.write(copy);
  await expectTrue(site, copy, await site.close(copy));
};

const runWithoutOption: Event = async (site, copy) => {
  await site.close(copy);
  await site.open(copy, false);
  await site.write(copy);
  await site.close(copy);
};

const crash: Event = async (site, copy) => {
  const db = await site.open(copy);
  const isUndisturbed = !site.mayAsk && !site.isHarmed;
  await site.write(copy);
  let left = site.random.int(site.to.startsWith('/') ? 300 : 25);
  const struck = new Promise<void>((resolve) =>
    site.onTargetIo(() => (left-- === 0 && resolve(), false)),
  );
  await site.pass(pick(site, [MINUTE, 4 * DAY]), struck);
  const status = db.status().backup!;
  site.crash();
  // A lag does not take back what was reported.
  if (isUndisturbed) await expectTrue(site, copy, { ...status, warnings: [] });
};

const outage: Event = async (site, copy) => {
  await site.open(copy);
  const share = pick(site, [1, 0.1, 0.01]);
  site.onTargetIo(() => site.random.chance(share));
  await site.write(copy);
  await site.pass(pick(site, [MINUTE, 4 * DAY]));
  site.onTargetIo(null);
  if (site.running.length === 1) await expectTrue(site, copy, copy.db!.status().backup);
};

const correctClock: Event = async (site, copy) => {
  await site.open(copy);
  site.machine.clock.step(5 * MINUTE);
  await site.pass(MINUTE);
  await site.write(copy);
  await site.pass(MINUTE);
  site.machine.clock.step(-5 * MINUTE);
  await site.write(copy);
  if (site.running.length === 1) await expectTrue(site, copy, copy.db!.status().backup);
  await site.pass(10 * MINUTE);
};

/** Replaces the folder by a restore. Returns false if there is none to be had without asking. */
async function restoreInto(site: Site, copy: Copy, options = {}) {
  const rows = await tryRestore(site, options);
  if (rows instanceof Error) return false;
  await site.remove(copy.dir);
  await site.machine.drive(restoreBackup(site.envOf(), site.to, copy.dir, options));
  copy.commits = rows.map((row) => ({ row, tso: 0n, ms: 0 }));
  return true;
}

/** Closes the copy, and lets the other one finish its work. */
async function stop(site: Site, copy: Copy) {
  await site.close(copy);
  await site.pass(MINUTE);
}

const loseFolder: Event = async (site, copy) => {
  await (site.random.chance(0.5) ? crash : stop)(site, copy);
  if (await restoreInto(site, copy)) await pick(site, [run, shortRun, crash])(site, copy);
};

const backUpByHand: Event = async (site, copy) => {
  const db = await site.open(copy);
  await site.pass(MINUTE);
  const options = pick(site, [{}, { incremental: true }, { standalone: true }]);
  try {
    site.byHand.push((await site.machine.drive(db.backups.create(site.to, options))).id);
  } catch (error) {
    if (!(error instanceof BackupException && site.mayAsk)) throw error;
  }
};

const loseFile: Event = async (site, copy) => {
  for (const one of site.copies) await site.close(one);
  const { backups } = await site.inspect((env) => listBackups(env, site.to));
  const paths = backups
    .slice(-3)
    .flatMap((one) => entriesOf(one).map(({ path }) => `${site.to}/${one.id}/${path}`));
  if (paths.length === 0) return;
  await site.remove(pick(site, paths));
  site.isHarmed = true;
  await site.open(copy);
  await expectTrue(site, copy, await site.close(copy));
};

const startStaging: Event = async (site) => {
  const staging = site.staging ?? { dir: '/staging', commits: [], db: null };
  await stop(site, staging);
  const isRestored = site.random.chance(0.4) && (await restoreInto(site, staging));
  if (!isRestored) await site.mount(site.snapshot(site.production), staging);
  site.staging = staging;
  site.mayAsk = true;
  await pick(site, [run, shortRun])(site, staging);
};

const mountOldVolume: Event = async (site, copy) => {
  await (site.random.chance(0.5) ? crash : stop)(site, copy);
  const before = await tryRestore(site);
  await site.mount(site.volume!, copy);
  site.mayAsk = true;
  await pick(site, [run, shortRun])(site, copy);
  await expectNotHidden(site, before);
};

const restoreEarlier: Event = async (site, copy) => {
  await stop(site, copy);
  if (!(await restoreInto(site, copy, { asOf: pick(site, copy.commits).tso }))) return;
  site.mayAsk = true;
  await run(site, copy);
};

/** Follows the advice of the warning. */
const changeTarget: Event = async (site) => {
  for (const one of site.copies) await site.close(one);
  const to = `${site.to}-next`;
  Object.assign(site, { to, staging: null, mayAsk: false, isHarmed: false, byHand: [] });
  site.fullMs.clear();
  await run(site, site.production);
};

/** A copy writes while its original is closed. The original then runs again, and only reads. */
async function returnAfterCopy(site: Site) {
  const { production } = site;
  const staging: Copy = { dir: '/staging', commits: [], db: null };
  await stop(site, production);
  await site.mount(site.snapshot(production), staging);
  Object.assign(site, { staging, mayAsk: true });
  await site.open(staging);
  await site.write(staging);
  await stop(site, staging);
  const db = await site.open(production);
  await site.pass(MINUTE);
  await expectTrue(site, production, db.status().backup, true);
}

const ONE_HISTORY = [
  ...[run, run, run, shortRun, shortRun, shortRun, loseFolder, loseFolder],
  ...[crash, outage, runWithoutOption, correctClock, backUpByHand, loseFile],
];
const BRANCHES = [startStaging, startStaging, mountOldVolume, mountOldVolume, restoreEarlier];

/** Throws OperatorFailure, or the error of a bug. */
export async function runWeeks(seed: number, steps: number, journal: Journal) {
  const site = new Site(seed, journal);
  const { production, random } = site;
  const db = await site.open(production, false);
  await site.machine.drive(db.admin.createTable({ name: 't', families: ['f'] }));
  await site.write(production);
  await site.close(production);
  const branchShare = pick(site, [0, 0.2, 0.4]);
  await site.open(production);
  await site.pass(0);
  while (journal.step < steps / STEPS_PER_EVENT) {
    if (site.volume === null || random.chance(0.3)) site.volume = site.snapshot(production);
    const events = random.chance(branchShare) ? BRANCHES : ONE_HISTORY;
    const event = site.mayAsk && random.chance(0.15) ? changeTarget : pick(site, events);
    const copy = pick(site, site.copies);
    journal.nextStep();
    journal.note(
      () => `${new Date(site.nowMs).toISOString()} ${event.name} ${copy.dir} ${site.to}`,
    );
    await event(site, copy);
    await expectNoEarlyPrune(site);
  }
  await expectKept(site);
  if (!site.mayAsk) await returnAfterCopy(site);
}
