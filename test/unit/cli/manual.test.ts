/** Runs the transcripts and the shell script of the manual, and compares their output. */
import { expect, test } from 'vitest';
import { CliHarness, masked, words } from '../../support/cli.ts';
import { blocksOf } from '../../support/pages.ts';

const example = (page: string, language: string) =>
  blocksOf(`docs/${page}`).find((block) => block.language === language)!.code;

test.each(['cli.md', 'load.md'])('the first example of %s prints what it shows', async (page) => {
  const harness = new CliHarness();
  await harness.writeFile('people.csv', example('load.md', 'csv'));
  let transcript = '';
  for (const [line, command] of example(page, 'console').matchAll(/^\$ cellar (.*)$/gm)) {
    const { stdout, stderr } = await harness.run(words(command!));
    transcript += `${line}\n${stdout}${stderr}`;
  }
  expect(masked(transcript)).toBe(masked(example(page, 'console')));
});

test('the shell script runs', async () => {
  const stdin = `${example('shell.md', 'ruby')}t.count`;
  const ran = await new CliHarness().run(['shell'], { stdin });
  expect(ran).toMatchObject({ status: 0, stderr: '' });
  expect(ran.stdout).toMatch(/row-002 +column=f:n, timestamp=\d+, value=2\n[^]*=> 1\n/);
});
