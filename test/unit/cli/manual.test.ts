/** Runs the examples of docs/cli.md. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { CliHarness, masked, words } from '../../support/cli.ts';

const PAGE = readFileSync(path.join(import.meta.dirname, '../../../docs/cli.md'), 'utf8');
const example = (language: string) => PAGE.split(`\`\`\`${language}\n`)[1]!.split('```')[0]!;

test('the first example prints what the page shows', async () => {
  const harness = new CliHarness();
  await harness.writeFile('people.csv', example('csv'));
  let transcript = '';
  for (const [line, command] of example('console').matchAll(/^\$ cellar (.*)$/gm)) {
    const { stdout, stderr } = await harness.run(words(command!));
    transcript += `${line}\n${stdout}${stderr}`;
  }
  expect(masked(transcript)).toBe(masked(example('console')));
});

test('the shell script runs', async () => {
  const ran = await new CliHarness().run(['shell'], { stdin: `${example('ruby')}t.count` });
  expect(ran).toMatchObject({ status: 0, stderr: '' });
  expect(ran.stdout).toMatch(/row-002 +column=f:n, timestamp=\d+, value=2\n[^]*=> 1\n/);
});
