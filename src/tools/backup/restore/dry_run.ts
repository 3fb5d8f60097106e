/** A restore that writes nothing: it runs on a file system in memory that links to the backup. */
import { CorruptionException, type Env, viewEnv } from '../../../io/index.ts';
import { readManifest } from '../../../storage/manifest/index.ts';
import { TableExistsException } from '../../../base/model/index.ts';
import { Work } from '../../common/index.ts';
import { keysOf } from '../chain/entries.ts';
import { BACKUP_MANIFEST, entriesOf } from '../chain/format.ts';
import { storageOf } from '../storage/index.ts';
import { readingBackups } from '../manage/readers.ts';
import { verifyBackups } from '../manage/verify.ts';
import { chooseForRestore, refuseForeign } from './choose.ts';
import type { RestoreChoice } from './choose.ts';
import { restoreNew } from './restore.ts';
import type { RestoreOptions, RestoreReport } from './restore_run.ts';

const VIEW_ROOT = '/cellar-dry-run';

interface RestorePlan extends RestoreReport {
  /** Tables of the target that the restore would overwrite. */
  readonly replaces: readonly string[];
}

/**
 * Verifies the backups that a restore would use and returns its report. `dir` is the target, or
 * null if it cannot be looked at. Throws what the restore would throw.
 */
export async function planRestore(
  env: Env,
  dest: string,
  dir: string | null,
  options: RestoreOptions,
): Promise<RestorePlan> {
  const manifest = dir === null ? null : await readManifest(env, dir);
  const target = dir === null || manifest === null ? null : { dir, manifest };
  const { choice, report } = await readingBackups(
    env,
    dest,
    (set) => chooseForRestore(env, set, target, options),
    async (choice) => ({ choice, report: await rehearse(env, dest, choice, options) }),
  );
  const replaces = [...(manifest?.all('table') ?? [])]
    .filter(({ name, droppedTso }) => droppedTso === null && report.tables.includes(name))
    .map(({ name }) => name);
  if (replaces.length > 0 && options.overwrite !== true) {
    throw new TableExistsException(`${dir} has table ${replaces.join(', ')}: rename or overwrite`);
  }
  refuseForeign(choice, replaces);
  return { ...report, replaces };
}

async function rehearse(
  env: Env,
  dest: string,
  choice: RestoreChoice,
  options: RestoreOptions,
): Promise<RestoreReport> {
  await using mirror = await storageOf(env, dest).mirror(new Work(env, options));
  await mirror.fetch(
    choice.chain.flatMap((one) => [
      ...keysOf(one.id, entriesOf(one)),
      `${one.id}/${BACKUP_MANIFEST}`,
    ]),
  );
  const view = viewEnv(env, VIEW_ROOT);
  await view.fs.ensureFolder(VIEW_ROOT);
  // Dropping cells changes nothing in the report, and would rewrite the store's files in memory.
  const report = await restoreNew(
    view,
    mirror.dir,
    `${VIEW_ROOT}/store`,
    { ...choice, leaveDrops: () => undefined },
    {
      ...options,
      link: true,
    },
  );
  const [fault] = (await verifyBackups(env, mirror.dir, report.backups, options)).faults;
  if (fault !== undefined) {
    const path = dest + fault.path.slice(mirror.dir.length);
    throw new CorruptionException(`a backup is damaged: ${fault.what};`, path, 0);
  }
  return report;
}
