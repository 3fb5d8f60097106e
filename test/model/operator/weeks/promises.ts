/** What the status and `keep` promise, judged by restores. */
import { listBackups, restoreBackup } from '../../../../src/tools/backup/index.ts';
import type { RestoreOptions } from '../../../../src/tools/backup/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { BackupStatus } from '../../../../src/base/model/index.ts';
import { physicalMsOf } from '../../../../src/storage/tso/index.ts';
import { check } from '../world.ts';
import { DAY, KEEP_MS, MINUTE, OPTIONS, type Commit, type Copy, type Site } from './site.ts';

const rowsOf = (commits: readonly Commit[]) => commits.map(({ row }) => row).join();

/** Returns the rows of a restore, or its error. */
export function tryRestore(site: Site, options: RestoreOptions = {}) {
  return site.inspect(async (env) => {
    try {
      await restoreBackup(env, site.to, '/judged', options);
    } catch (error) {
      if (!(error instanceof Error && 'code' in error)) throw error;
      return error;
    }
    const db = await openEmbedded('/judged', { ...OPTIONS, env });
    return (await db.table('t').scan().toArray()).map(({ rowText }) => rowText);
  });
}

/**
 * If no warning shows, a plain restore gives this store's rows up to the reported time, or asks.
 * A warning of divergence is no excuse. A restore may ask only where there are two histories, and
 * a store that `isSettled` then warns.
 */
export async function expectTrue(site: Site, copy: Copy, status?: BackupStatus, isSettled = false) {
  if (status === undefined || status.restorableTso === null) return;
  const { warnings, restorableTso, restorableUntilMs, lagMs } = status;
  site.journal.note(() => `  ${copy.dir}: lag ${lagMs}; ${warnings.join('; ')}`);
  const isDiverged = warnings.join().includes('diverged');
  check(site.mayAsk || !isDiverged, 'one history is called diverged');
  if (warnings.some((one) => !/diverged|spares/.test(one))) return site.journal.count('warned');
  const found = await tryRestore(site);
  if (found instanceof Error) {
    check(site.mayAsk && /choose with/.test(found.message), `a restore fails: ${found.message}`);
    check(!isSettled || isDiverged, `${copy.dir} does not warn: ${found.message}`);
    return site.journal.count('asked');
  }
  const own = rowsOf(copy.commits.slice(0, found.length));
  check(found.join() === own, `a restore gives ${found.join()}, but ${copy.dir} has ${own}`);
  const lost = copy.commits
    .slice(found.length)
    .filter(({ tso, ms }) => lagMs === 0 || tso <= restorableTso || ms <= restorableUntilMs!);
  check(lost.length === 0, `a restore lacks the reported rows ${rowsOf(lost)} of ${copy.dir}`);
  site.journal.count('restored');
}

/** A store that was set back must not hide the rows that the target had `before`. */
export async function expectNotHidden(site: Site, before: string[] | Error) {
  const found = await tryRestore(site);
  if (before instanceof Error || found instanceof Error) return;
  const hidden = before.filter((row) => !found.includes(row));
  check(hidden.length === 0, `a restore omits ${hidden.join()} without asking`);
}

/** No chain of production goes within its `keep`, although that of staging is shorter. */
export async function expectNoEarlyPrune(site: Site) {
  const { backups } = await site.inspect((env) => listBackups(env, site.to));
  for (const { id, kind, storeDir, toTso } of backups) {
    if (kind === 'full' && storeDir === site.production.dir)
      site.fullMs.set(id, physicalMsOf(toTso));
  }
  for (const [id, ms] of site.fullMs) {
    const isThere = backups.some((one) => one.id === id);
    check(isThere || ms < site.nowMs - KEEP_MS, `${id} was pruned within keep`);
  }
}

/** Runs production undisturbed for longer than `keep`, which must then hold both ways. */
export async function expectKept(site: Site) {
  const { production, random } = site;
  const db = await site.open(production);
  await site.pass(MINUTE);
  const startMs = site.nowMs;
  for (let day = 0; day < 12; day += 4) {
    await site.pass(4 * DAY);
    if (random.chance(0.5)) await site.write(production);
  }
  await site.pass(MINUTE);
  const { backups } = await site.inspect((env) => listBackups(env, site.to));
  const gone = site.byHand.filter((id) => !backups.some((one) => one.id === id));
  check(gone.length === 0, `the backups by hand ${gone.join()} are gone`);
  if (site.mayAsk) return;
  const old = backups.filter((one) => one.createdMs < startMs && !site.byHand.includes(one.id));
  const warnings = db.status().backup!.warnings.join();
  check(old.length === 0 || /spares/.test(warnings), `${old[0]?.id} has outlived keep`);
  check(warnings === '' || site.byHand.length > 0, `a healthy store warns: ${warnings}`);
  const oldestMs = site.nowMs - KEEP_MS;
  const found = await tryRestore(site, { asOf: new Date(oldestMs) });
  const wanted = rowsOf(production.commits.filter(({ ms }) => ms <= oldestMs));
  check(String(found) === wanted, `at the start of keep: ${String(found)}, not ${wanted}`);
  site.journal.count('kept');
}
