/**
 * The tutorial's program runs as a service with plain `open`, and the manual's crontab lines run
 * beside it. Only their absolute paths are moved into a scratch folder.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { blocksOf, textOf } from '../../support/pages.ts';
import { kill } from '../../support/processes.ts';

const TOTAL = 1_000_000_000;
/** The process that next opens a killed service's store may log what it removed from the WAL. */
const RECOVERY_NOTE = /^warning: .*\/wal\/\d+\.wal.*\n/gm;

/**
 * Moves one euro at a time, so that the budget for books counts the transfers. Each step also
 * replaces a row of the team `log`, and prints its number once all that is acknowledged.
 */
const SERVICE = `
import { randomBytes } from 'node:crypto';
import { declareBudgets } from './budgets.mjs';
import { db } from './db.mjs';
import { transfer } from './transfer.mjs';

let isStopping = false;
process.on('SIGTERM', () => (isStopping = true));
const budgets = await declareBudgets(db);
if ((await budgets.get(['web', 'books'])) === null) {
  await budgets.put(['web', 'travel'], { euros: ${TOTAL}n });
  await budgets.put(['web', 'books'], { euros: 0n });
}
// These make each job last long enough to be disturbed.
await db.admin.createTable({ name: 'receipts', families: ['f'] }, { ifNotExists: true });
for (let i = 0; i < 40; i++) await db.table('receipts').put('r' + i, { 'f:scan': randomBytes(100_000) });
for (let n = (await budgets.get(['web', 'books'])).euros; !isStopping; n++) {
  await budgets.put(['log', String(n)], { euros: 0n });
  await budgets.delete(['log', String(n - 1n)]);
  console.log(String(n));
  await transfer(budgets, 'web', 'travel', 'books', 1n);
  await new Promise((resolve) => setTimeout(resolve, 5));
}
await db.close();
`;

const AUDIT = `
import { open } from 'cellardb';
import { declareBudgets } from './budgets.mjs';

const db = await open(process.argv[2]);
const budgets = await declareBudgets(db);
const euros = async (purpose) => Number((await budgets.get(['web', purpose])).euros);
const log = (await budgets.scan({ prefix: ['log'] }).toArray()).map(({ row }) => Number(row[1]));
const receipts = await db.table('receipts').count();
console.log(JSON.stringify({ travel: await euros('travel'), books: await euros('books'), log, receipts }));
await db.close();
`;

/** Returns the commands of a page's crontab, as cron passes them to the shell. */
const cronLinesOf = (page: string) =>
  blocksOf(page)
    .flatMap(({ code }) => [...code.matchAll(/^\d+ \d+ \* \* \S+ +(.*)$/gm)])
    .map(([, line]) => line!.replaceAll('\\%', '%'));

class Machine {
  /** The last transfer that the service has acknowledged. */
  acknowledged = 0;
  readonly root: string;
  readonly #app: string;
  #service!: ChildProcess;
  #wasKilled = false;

  constructor(app: string, data: string) {
    this.#app = app;
    this.root = path.join(app, 'machine');
    fs.mkdirSync(this.root);
    for (const name of ['budgets.mjs', 'db.mjs', 'transfer.mjs']) {
      const { code } = blocksOf('docs/tutorial.md').find(({ file }) => file === name)!;
      fs.writeFileSync(`${this.root}/${name}`, code.replace('budgets.db', this.root + data));
    }
    fs.writeFileSync(`${this.root}/service.mjs`, SERVICE);
    fs.writeFileSync(`${this.root}/audit.mjs`, AUDIT);
  }

  /** Runs a line as cron does. Rejects unless it has this standard error and status. */
  run(line: string, expected = /^$/, status = 0) {
    const bins = [
      `${this.#app}/node_modules/.bin`,
      path.dirname(process.execPath),
      '/usr/bin:/bin',
    ];
    const options = { cwd: this.root, env: { PATH: bins.join(':'), HOME: this.root } };
    const moved = line.replaceAll(/ \/(?!dev\/)/g, ` ${this.root}/`);
    return new Promise<string>((resolve, reject) => {
      const child = execFile('/bin/sh', ['-c', moved], options, (error, stdout, stderr) => {
        const warnings = this.#wasKilled ? stderr.replaceAll(RECOVERY_NOTE, '') : stderr;
        if ((error?.code ?? error?.signal ?? 0) === status && expected.test(warnings))
          resolve(stdout + warnings);
        else reject(new Error(`${line}: ${stderr}`));
      });
      onTestFinished(() => kill(child));
    });
  }

  /** Resolves when the service has acknowledged its first write. */
  async start() {
    const service = spawn(process.execPath, ['service.mjs'], { cwd: this.root });
    this.#service = service;
    onTestFinished(() => kill(service));
    let errors = '';
    service.stderr.on('data', (text) => (errors += text));
    const lines = createInterface(service.stdout);
    lines.on('line', (line) => (this.acknowledged = Number(line)));
    await Promise.race([once(lines, 'line'), once(service, 'close')]);
    expect(service.exitCode, errors).toBeNull();
  }

  async end(signal: 'SIGTERM' | 'SIGKILL') {
    this.#wasKilled = signal === 'SIGKILL';
    expect(this.#service.kill(signal)).toBe(true);
    const wanted = signal === 'SIGTERM' ? [0, null] : [null, signal];
    expect(await once(this.#service, 'close')).toEqual(wanted);
  }

  /** Runs a job, and calls `disturb` as soon as it has written into `dest`. Returns its output. */
  async runDisturbed(line: string, dest: string, disturb: () => Promise<void>) {
    const dir = this.root + dest;
    const countFiles = () => {
      try {
        return fs.readdirSync(dir, { recursive: true }).length;
      } catch {
        return 0;
      }
    };
    // The first new entries are locks.
    const begun = countFiles() + 3;
    const job = this.run(line);
    const ended = job.then(() => true);
    while (countFiles() < begun && !(await Promise.race([ended, sleep(2, false)])));
    await Promise.all([job, disturb()]);
    return job;
  }

  /** Checks that the store has balanced books, and every write up to the transfer `acknowledged`. */
  async audit(dir: string, acknowledged: number, what: string) {
    const { travel, books, log, receipts } = JSON.parse(await this.run(`node audit.mjs ${dir}`));
    expect([travel + books, receipts], what).toEqual([TOTAL, 40]);
    expect(Math.max(...log), what).toBeGreaterThanOrEqual(acknowledged);
    const states = [[books - 1], [books - 1, books], [books]];
    expect(states, what).toContainEqual(log.sort((a: number, b: number) => a - b));
  }
}

/** Runs the scenario in `app`, a project that has installed the package. */
export async function goWholeWay(app: string) {
  const lines = ['docs/export.md', 'docs/backup-by-hand.md'].flatMap(cronLinesOf);
  expect(lines.map((line) => line.split(' ')[1])).toEqual(['export', 'backup', 'backup']);
  const data = /--data (\S+)/.exec(lines[0]!)![1]!;
  const machine = new Machine(app, data);
  const events = {
    running: () => Promise.resolve(),
    killed: () => machine.end('SIGKILL'),
    started: () => machine.start(),
    stopped: () => machine.end('SIGTERM'),
  };
  for (const line of lines) {
    const dest = / (\/\S+)/.exec(line)![1]!;
    fs.mkdirSync(path.dirname(machine.root + dest), { recursive: true });
    await machine.start();
    for (const [name, event] of Object.entries(events)) {
      const { acknowledged } = machine;
      const mail = await machine.runDisturbed(line, dest, event);
      expect(mail, line).toBe('');
      fs.rmSync(`${machine.root}/copy`, { recursive: true, force: true });
      const isExport = line === lines[0];
      await machine.run(
        isExport ? `cellar import ${dest} --create --data copy` : `cellar restore ${dest} copy`,
      );
      await machine.audit('copy', acknowledged, `${line}, with the service ${name}`);
    }
  }
  await keepCopy(machine, lines[0]!);
  await loseFolder(machine, lines.slice(0, 2), data);
}

const nightlyImport = () =>
  /`(cellar import \S+ --create --replace[^`]*)`/.exec(textOf('docs/export.md'))![1]!;

/** The manual's nightly import follows the running service into the folders of two months. */
async function keepCopy(machine: Machine, job: string) {
  const [dest, copy] = nightlyImport().match(/\/\S+/g)!;
  await machine.start();
  for (const month of ['-01', '-01', '-02', '-02']) {
    const { acknowledged } = machine;
    for (const line of [job, nightlyImport()]) await machine.run(line.replace(dest, dest + month));
    await machine.audit(copy!, acknowledged, `the copy in month ${month}`);
  }
  await machine.end('SIGTERM');
}

/** The service loses its folder. Each night's jobs fail, and the manual's steps follow each mail. */
async function loseFolder(machine: Machine, jobs: readonly string[], data: string) {
  const night = async (expected?: RegExp) => {
    const mails = [];
    for (const job of jobs) mails.push(await machine.run(job, expected, expected && 1));
    return mails;
  };
  await night();
  const records = await machine.run(`node audit.mjs ${data}`);
  fs.rmSync(machine.root + data, { recursive: true });
  await machine.start();
  const loss = /^BackupException: [^\n]*began empty[^\n]*\n$/;
  await night(loss);
  const [exportMail, backupMail] = await night(loss);
  await machine.run(nightlyImport(), /last copy of a lost store/, 1);
  await machine.end('SIGTERM');

  const chain = /\/(\d{4}-\*) --create/.exec(exportMail!)![1]!;
  const store = /--store \w+/.exec(backupMail!)![0];
  const ways = blocksOf('docs/restore.md').filter(({ code }) => code.startsWith(`mv ${data} `));
  expect(ways).toHaveLength(2);
  for (const { code } of ways.toReversed()) {
    fs.rmSync(`${machine.root}${data}.new`, { recursive: true, force: true });
    await machine.run(code.replace('0001-*', chain).replace(/--store \w+/, store));
    expect(await machine.run(`node audit.mjs ${data}`), code).toBe(records);
    await machine.start();
    await (code.includes('import') ? machine.run(jobs[0]!) : night());
    if (code.includes('import')) await machine.run(nightlyImport());
    await machine.end('SIGTERM');
  }
}
