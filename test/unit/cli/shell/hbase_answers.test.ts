/**
 * Runs the lines of hbase_answers.txt, and compares with what HBase's shell 2.4.17 printed for them
 * on HBase 2.6.3. test/interop/clients/shell/record_answers.sh records that file.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { CliHarness } from '../../../support/cli.ts';

const ROW_WITH_COLON = [
  'COLUMN CELL',
  'f: timestamp=1, value=empty',
  'f:a:b timestamp=1, value=colon',
  'f:\\xFF timestamp=1, value=binary',
  '1 row(s)',
];

/** Lines whose answer differs on purpose, with Cellar's. docs/shell.md lists the reasons. */
const DIFFERENCES: Record<string, string[]> = {
  // HBase drops `:b` of the qualifier `a:b`.
  "get 'sh_l', 'c'": ROW_WITH_COLON,
  "get 'sh_l', 'c', 'f'": ROW_WITH_COLON,
  // HBase finds no row.
  "scan 'sh_s', {ROWPREFIXFILTER => 'b', REVERSED => true}": [
    'ROW COLUMN+CELL',
    'b2 column=f:x, timestamp=10, value=of b2',
    'b1 column=f:x, timestamp=10, value=of b1',
    '2 row(s)',
  ],
  // HBase deletes nothing, and does not say so.
  "delete 'sh_d', 'v4', 'f'": ['ERROR'],
  // HBase deletes the whole row, and every row.
  "d.delete 'v5', '', 10": ['ERROR'],
  "deleteall 'sh_d', {ROWPREFIXFILTER => ''}": ['ERROR'],
  // HBase counts 3 of the table's 4 regions.
  "count 'hbase:meta', {ROWPREFIXFILTER => 'sh_h,'}": ['4 row(s)'],
};

/** These follow a refused line and do what HBase did, so that later answers can be compared. */
const REMEDIES: Readonly<Record<string, string>> = {
  "d.delete 'v5', '', 10": "d.deleteall 'v5', '', 10\n",
  "deleteall 'sh_d', {ROWPREFIXFILTER => ''}": "truncate_preserve 'sh_d'\n",
};

/** Progress reports of schema changes, and Ruby's echo of a value, are worded differently. */
const PROSE = /^(Took |=> |Truncat|Disabling |Updating all|\d+\/\d+ regions|Done\.)/;

function normalize(lines: readonly string[]): string[] {
  if (lines.some((line) => /^(ERROR|\w+Error)\b/.test(line))) return ['ERROR'];
  return lines
    .map((line) => line.trim().replaceAll(/ +/g, ' '))
    .filter((line) => line !== '' && !PROSE.test(line))
    .map((line) => line.replaceAll(/[0-9a-f]{32}/g, 'ID').replaceAll(/(?<=p=|,)\d{13}\b/g, 'NOW'));
}

test("the shell answers as HBase's shell did", async () => {
  const recorded = readFileSync(path.join(import.meta.dirname, 'hbase_answers.txt'), 'utf8');
  const cases = recorded
    .split(/^> /m)
    .slice(1)
    .map((block) => block.split('\n'))
    .map(([line = '', ...answer]) => ({ line, answer: DIFFERENCES[line] ?? normalize(answer) }));
  expect(cases.length).toBeGreaterThan(280);
  const script = cases.map(({ line }) => `puts '@@'\n${line}\n${REMEDIES[line] ?? ''}`).join('');
  const { stdout } = await new CliHarness().run(['shell'], { stdin: script, isMerged: true });
  const answers = stdout.split('@@\n').slice(1);
  expect(
    cases.map(({ line }, i) => ({ line, answer: normalize(answers[i]!.split('\n')) })),
  ).toEqual(cases);
});
