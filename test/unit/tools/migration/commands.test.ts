import { describe, expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { taskOf } from '../../../../src/tools/tasks/index.ts';
import { CliHarness, words } from '../../../support/cli.ts';
import { withNewStore } from '../../../../src/cli/targets/new_store.ts';
import { OWN_PORTS, onServer } from '../../../support/cli_targets.ts';
import { TIMEOUT, dump, fill, sides } from '../../../support/migration.ts';

describe('cellar push and pull', TIMEOUT, () => {
  test('work on a served store', async () => {
    await using s = await sides();
    await using served = await onServer(OWN_PORTS);
    const { store, run } = served;
    await store.admin.createTable({ name: s.name, families: ['f'] });
    const table = store.table(s.name);
    await fill(table, 20);
    expect((await run('push --status')).stdout).toBe('This store has no push\n');
    expect((await run(`push ${s.url} --dry-run`)).stdout).toContain(`${s.name}: would be created`);
    expect((await run(`push ${s.url} --no-cutover`)).stdout).toMatch(/^Copied 20 [^]*writes go on/);
    await table.put('late', { 'f:a': '1' });
    const report = JSON.parse((await run(`push ${s.url} --json`)).stdout);
    expect(report).toMatchObject({ isCutOver: true, copiedCells: 0, fedCells: 1 });
    expect((await run('push --status')).stdout).toContain(`Cut over at TSO ${report.tso}:`);
    // A repeat compares nothing, so it must not speak of the present.
    expect((await run(`push ${s.url}`)).stdout).toContain('were equal then');
    expect((await run(`push ${s.url} --dry-run`)).stdout).toContain(`${s.name}: is cut over`);
    await expect(table.put('later', { 'f:a': '1' })).rejects.toThrow('read only');

    const pull = `pull ${s.url} --tables ${s.name} --start r1 --stop r2 --replace`;
    expect(await run(pull)).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('--cancel'),
    });
    expect((await run('push --cancel')).stdout).toContain('1 table(s) take writes again');
    expect((await run(`${pull} --dry-run`)).stdout).toContain('would be emptied after a snapshot');
    expect(await table.count()).toBe(21);
    expect((await run(pull)).stdout).toBe(
      `Pulled 11 cell(s) of ${s.name}\nSnapshot ${s.name}-replaced-1 has the table as it was\n`,
    );
    expect(await dump(table)).toEqual(await dump(s.cluster.table(s.name), { prefix: 'r1' }));
    expect((await run('pull --status')).stdout).toBe('This store follows no cluster\n');
    expect((await run('pull --unfollow')).stdout).toBe('This store follows no cluster\n');
  });

  test('a pull that fails before its first table, or a dry run, leaves no new store', async () => {
    await using s = await sides();
    const cli = new CliHarness(openEmbedded);
    const { fs } = cli.env;
    await fs.ensureFolder('empty');
    await (await openEmbedded('old', { env: cli.env })).close();
    for (const folder of ['absent', 'empty', 'old']) {
      const ran = await cli.run(words(`pull ${s.url} --tables ${s.name} --data ${folder}`));
      expect(ran).toMatchObject({ status: 1, stderr: expect.stringContaining(s.name) });
    }
    await s.cluster.admin.createTable({ name: s.name, families: ['f'] });
    const tried = await cli.run(words(`pull ${s.url} --tables ${s.name} --data absent --dry-run`));
    expect(tried.stdout).toContain('would be created');
    for (const path of ['home/notes', 'project/data']) {
      const [folder, name] = path.split('/');
      await fs.ensureFolder(path);
      await cli.run(words(`pull ${s.url} --tables ${s.name} --data ${folder} --dry-run`));
      expect(await fs.list(folder)).toContain(name);
    }
    expect(await fs.list('home')).toEqual(['notes']);
    expect(await fs.stat('absent')).toBe(null);
    expect(await fs.list('empty')).toEqual([]);
    expect(await fs.list('old')).toContain('manifest');
  });

  test('a pull that fails later keeps what it has copied', async () => {
    const cli = new CliHarness(openEmbedded);
    const pull = async (): Promise<never> => {
      await cli.run(words('create t f --data new'));
      throw new Error('the cluster is gone');
    };
    await expect(withNewStore(cli.env, 'new', pull)).rejects.toThrow('is gone');
    expect((await cli.run(words('count t --data new'))).status).toBe(0);
  });

  test.each([
    'push',
    'push http://localhost',
    'push hbase+rpc://localhost --cancel',
    'push --status --cancel',
    'push --status --dry-run',
    'pull',
    'pull --status --force',
    'pull localhost',
    'pull hbase+rpc://localhost --follow localhost:1 --prefix a',
  ])('%s is a usage error', async (command) => {
    expect((await new CliHarness(openEmbedded).run(words(command))).status).toBe(2);
  });

  test('options from outside are checked', () => {
    for (const options of [{ cutover: 'false' }, { tables: {} }, { cutOver: false }]) {
      expect(() => taskOf({ task: 'push', url: 'u', options })).toThrow(
        /ption '(cutover|tables|cutOver)' of push/,
      );
    }
  });
});
