/**
 * Drops from the built tables what the store's flushes and compactions had dropped. However many of
 * them there were, a file is rewritten once at most, and only if one of them read it.
 */
import { NEWEST } from '../../../base/cell/index.ts';
import { familySettings } from '../../../base/model/index.ts';
import { describeNewFile, readerStampOf } from '../../../core/engine/index.ts';
import { within } from '../../../io/index.ts';
import { RewriteControl, mayJudge, rewriteJob } from '../../../storage/region/index.ts';
import type { DropRule, RewriteInput, RewriteOutput } from '../../../storage/region/index.ts';
import { type Work, sideBySide } from '../../common/index.ts';
import type { BuiltFile, BuiltTable, TableBuilder } from './built_table.ts';
import type { FamilyTarget } from './restore_transactions.ts';

const POLL_MS = 100;

/** A rule of the chain, and the built family that it applies to. */
export interface Drop {
  readonly target: FamilyTarget;
  readonly rule: DropRule;
}

/** Files of one region and family, and the rules that may drop their cells. */
export interface Redo {
  readonly table: BuiltTable;
  readonly files: readonly BuiltFile[];
  readonly rules: readonly DropRule[];
}

/**
 * Applies the rules, which are given the oldest first, to tables that have spilled all their cells.
 * With `leave`, no file is rewritten. Throws IoException, CorruptionException or InterruptedIOException.
 */
export async function repeatDrops(
  builder: TableBuilder,
  drops: readonly Drop[],
  parallel: number,
  leave?: (redo: Redo) => void,
): Promise<void> {
  const redos = [...Map.groupBy(drops, ({ target }) => target)].flatMap(([target, ofFamily]) =>
    planRedos(
      target,
      ofFamily.map(({ rule }) => rule),
    ),
  );
  for (const { table, files, rules } of redos) {
    table.lacksMarkers ||=
      files.some(({ facts }) => facts.level > 0) || rules.some(({ kind }) => kind === 'major');
  }
  if (leave !== undefined) return redos.forEach(leave);
  for (const { facts } of redos.flatMap(({ files }) => files)) {
    builder.work.bytesTotal += facts.sizeBytes;
  }
  await sideBySide(redos, parallel, (redo) => runRedo(builder, redo));
}

function planRedos({ table, family }: FamilyTarget, all: readonly DropRule[]): Redo[] {
  const ofFamily = table.files.filter((file) => file.family === family);
  return [...Map.groupBy(ofFamily, ({ region }) => region)].flatMap(([region, ofRegion]) => {
    const rows = table.rowsOf(region);
    const reads = (rule: DropRule, { facts }: BuiltFile): boolean =>
      mayJudge(rule, facts.reference ?? rows, [facts.minWriteNumber, facts.maxWriteNumber]);
    const rules = all.filter((rule) => ofRegion.some((file) => reads(rule, file)));
    const files = ofRegion.filter((file) => rules.some((rule) => reads(rule, file)));
    return files.length === 0 ? [] : { table, files, rules };
  });
}

async function runRedo(builder: TableBuilder, { table, files, rules }: Redo): Promise<void> {
  const { engine, work } = builder;
  const { region, family } = files[0]!;
  const inputs: RewriteInput['files'][number][] = [];
  for (const { facts } of files) {
    const { fromRow, toRow } = facts.reference ?? table.rowsOf(region);
    const stamp = readerStampOf(facts);
    inputs.push({ path: await builder.locate(facts.path), stamp, fromRow, toRow });
  }
  const path = await table.newPath(region, family);
  work.begin(path);
  const { file } = await runRewrite(work, {
    kind: 'minor',
    rules,
    settings: familySettings(table.schema.families.find(({ name }) => name === family)!),
    memstores: [],
    files: inputs,
    outputPath: engine.layout.resolve(path),
    historyPath: null,
    readHigh: NEWEST,
    readLow: NEWEST,
    nowMs: engine.env.clock.nowMs(),
    hasTags: files.some(({ facts }) => facts.flags.includes('tags')),
    isSynced: true,
    bytesPerSecondMax: work.bytesPerSecondMax,
  });
  const level = Math.max(...files.map(({ facts }) => facts.level));
  if (file !== null)
    table.files.push({ region, family, facts: { ...describeNewFile(file), path, level } });
  await table.remove(files);
}

/** Runs the rewrite on a worker, reports its progress, and ends it if the work is stopped. */
async function runRewrite(work: Work, input: RewriteInput): Promise<RewriteOutput> {
  const { executor, timers } = work.env;
  const control = new RewriteControl();
  const running = executor.run(rewriteJob({ ...input, control: control.words }));
  try {
    for (let reportedBytes = 0; ;) {
      const output = await within(timers, POLL_MS, running, null);
      const { bytes } = control;
      await work.step(bytes - reportedBytes);
      reportedBytes = bytes;
      if (output !== null) return output;
    }
  } catch (error) {
    control.cancel();
    await running.catch(() => undefined); // The first error is the cause.
    throw error;
  }
}
