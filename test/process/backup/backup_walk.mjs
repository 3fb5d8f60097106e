/**
 * Every command and option on exports, backups, restores and the past, on a running server under its writers, and on a
 * folder: what each leaves or prints is compared with the model of what the writers wrote (backup_host.mjs, backup_model.mjs).
 * A line a command; the last one counts them; ends with status 1 when one failed. Needs the built project.
 * `--only server|folder`; `--processes`: each command as a process of its own.
 */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { Host, linesOf } from './backup_driver.mjs';
import { backups } from './backup_walk_backups.mjs';
import { exports, imports } from './backup_walk_exports.mjs';
import { log } from './backup_walk_log.mjs';
import { past } from './backup_walk_past.mjs';
import { Walk, cellar, count, env, top } from './backup_walk_steps.mjs';

const argument = (name) => {
  const at = process.argv.indexOf(name);
  return at < 0 ? null : process.argv[at + 1];
};
const PLACES = ['server', 'folder'].filter((place) => [null, place].includes(argument('--only')));
async function walkThrough(place) {
  const host = new Host(path.join(top, `${place}-data`), {
    isDetailed: true,
    pauseMs: place === 'folder' ? 5 : 40,
    prepare: ['keep-1', 'keep-2'],
  });
  await host.start();
  const walk = new Walk(place, host, host.dir);
  walk.wait = (n) => (place === 'server' ? moreCommits(host, n) : byHand(host, n));
  await moreCommits(host, 300);
  if (place === 'folder') await host.stop();
  const kept = await exports(walk);
  if (process.argv.includes('--exports')) return host.isUp && host.stop();
  await imports(walk, kept);
  const dest = await backups(walk);
  walk.logFrom = linesOf((await cellar(['backup', 'list', dest, '--json'])).out)[0].toTso;
  await walk.wait(60);
  await past(walk, dest);
  await log(walk, dest);
  if (host.isUp) await host.stop();
}

async function moreCommits(host, n) {
  const wanted = host.model.commits.length + n;
  for (; host.model.commits.length < wanted; host.catchUp()) {
    if (!host.isUp) throw new Error(`the host is gone: ${host.stderr}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Nobody writes to a folder between the commands: the writers are let on it for a while. */
async function byHand(host, n) {
  await host.start();
  await moreCommits(host, n);
  await host.stop();
}

try {
  for (const place of PLACES) await walkThrough(place);
} catch (error) {
  count.failed++;
  console.log(`failed  ${error.stack}`);
}
await env.executor.close();
rmSync(top, { recursive: true, force: true });
console.log(`${count.ok} ok, ${count.failed} failed`);
process.exit(count.failed === 0 ? 0 : 1);
