/**
 * The theme `cron`: a store works by day, and each night cron exports what has changed and takes a
 * backup by hand. Jobs overlap or are killed, and the disk is away for a night. Deploys change a
 * schema, and the service fails over. exports.ts and backups.ts have what is asserted.
 */
import { restoreBackup } from '../../../../src/tools/backup/index.ts';
import type { Journal } from '../../sim/journal.ts';
import { DAY } from '../weeks/site.ts';
import { BackupJobs } from './backups.ts';
import { Carts } from './carts.ts';
import { ExportJob } from './exports.ts';
import { Shop } from './shop.ts';

interface Cron {
  readonly shop: Shop;
  readonly carts: Carts;
  readonly exports: ExportJob;
  readonly backups: BackupJobs;
}

type Event = (cron: Cron) => Promise<void>;

/** A day and its night cost about as much as so many commands of the other themes. */
const STEPS_PER_DAY = 10;

/** The flushes are those of a busy store, and cause its automatic compactions. */
const work: Event = async ({ shop }) => {
  const { random } = shop.site;
  for (let left = 1 + random.int(6); left > 0; left--) {
    await shop.drive(shop.write());
    if (random.chance(0.7)) await shop.drive(shop.db.admin.flush('sessions'));
  }
};

const maintain: Event = async (cron) => {
  await work(cron);
  await cron.shop.drive(cron.shop.db.admin.maintain());
};

const restart: Event = async (cron) => {
  await work(cron);
  await cron.shop.site.close(cron.shop.site.production);
  await cron.shop.open();
};

const compactOnRequest: Event = async (cron) => {
  await work(cron);
  await cron.shop.drive(cron.shop.db.admin.compact('sessions', { major: true }));
  cron.exports.mayBeFull = true;
};

/** The next chain then leaves the copy without any cell. */
const erase: Event = async ({ shop, exports }) => {
  await shop.drive(shop.deleteAll());
  await shop.drive(shop.db.admin.flush('sessions'));
  await shop.drive(shop.db.admin.compact('sessions', { major: true }));
  exports.mayBeFull = true;
};

const deploy: Event = async (cron) => {
  await work(cron);
  if (await cron.shop.drive(cron.carts.deploy())) cron.exports.mayBeFull = true;
};

const failOver: Event = async (cron) => {
  await deploy(cron);
  await cron.shop.drive(cron.exports.failOver());
};

/** Cron does not run for some days, or for more than a week. */
const pause: Event = async (cron) => {
  await work(cron);
  await cron.shop.site.pass(cron.shop.pick([2, 5, 12]) * DAY);
  await maintain(cron);
};

/** Both jobs run at once, and the application goes on writing. */
const night: Event = async ({ shop, exports, backups }) => {
  const { random, machine } = shop.site;
  const write = machine.timers.sleep(random.int(30)).then(() => shop.write());
  const options = random.chance(0.15) ? {} : undefined;
  await shop.drive(Promise.all([exports.run(), backups.run(options), write]));
};

const overlap: Event = async ({ shop, exports, backups }) => {
  await shop.drive(Promise.all([exports.run(), exports.run(), backups.overlap()]));
};

const diskAway: Event = async ({ shop, exports, backups }) => {
  await backups.runWithoutDisk();
  await shop.drive(exports.run());
};

/** The machine goes down during the backup, and cron repeats the job. */
const powerCut: Event = async (cron) => {
  const { site, db } = cron.shop;
  let left = site.random.int(site.to.startsWith('/') ? 100 : 12);
  const struck = new Promise<void>((resolve) =>
    site.onTargetIo(() => (left-- === 0 && resolve(), false)),
  );
  await cron.shop.drive(
    Promise.race([db.backups.create(site.to, { incremental: 'or-full' }), struck]),
  );
  site.crash();
  await cron.shop.open();
  await night(cron);
};

/** The data folder is restored, and the disk may be taken away before the new store's first run. */
const loseStore: Event = async (cron) => {
  const { shop, backups, exports } = cron;
  const { site } = shop;
  await site.close(site.production);
  await site.remove(site.production.dir);
  const { tso } = await shop.drive(restoreBackup(site.envOf(), site.to, site.production.dir));
  shop.rewind(tso);
  cron.carts.rewind(tso);
  backups.hasChain = false;
  exports.mayBeFull = true;
  if (site.random.chance(0.7)) await backups.runWithoutDisk();
  await shop.open();
  await night(cron);
};

const newMonth: Event = async (cron) => {
  cron.exports.beginMonth();
  await night(cron);
};

const judge: Event = async ({ shop, exports, backups }) => {
  await backups.judge();
  await shop.drive(exports.updateCopy());
};

const DEPLOYS = [deploy, deploy, deploy, deploy, failOver];
const DAYS = [
  work,
  work,
  work,
  maintain,
  maintain,
  restart,
  compactOnRequest,
  erase,
  pause,
  ...DEPLOYS,
];
const NIGHTS = [night, night, overlap, overlap, diskAway, diskAway, powerCut, loseStore, newMonth];

/** Throws OperatorFailure, or the error of a bug. */
export async function runCron(seed: number, steps: number, journal: Journal) {
  const shop = new Shop(seed, journal);
  const { site } = shop;
  const carts = new Carts(shop);
  const cron = { shop, carts, exports: new ExportJob(shop, carts), backups: new BackupJobs(shop) };
  await shop.open();
  while (journal.step < steps / STEPS_PER_DAY) {
    const events = journal.step === 0 ? [deploy, night] : [shop.pick(DAYS), shop.pick(NIGHTS)];
    journal.nextStep();
    for (const event of events) {
      journal.note(() => `${new Date(site.nowMs).toISOString()} ${event.name} ${site.to}`);
      await event(cron);
      await site.pass(DAY / 2);
    }
    if (site.random.chance(0.2)) await judge(cron);
    else if (site.random.chance(0.8)) await shop.drive(cron.exports.updateCopy());
  }
  await judge(cron);
}
