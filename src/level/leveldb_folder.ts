/** Refuses a LevelDB database's folder, which a program may still name after its move to Cellar. */
import { realEnv } from '../index.ts';
import type { StoreOptions } from '../index.ts';

/**
 * Throws if `location` holds a LevelDB database and no Cellar store. A new store there would look
 * like that database emptied, and would remove LevelDB's `LOCK`.
 */
export async function refuseLevelDbFolder(location: string, { env }: StoreOptions): Promise<void> {
  const { fs } = env ?? realEnv({ workersMax: 0 });
  // `open` creates a folder that is absent, and reports one that cannot be read.
  const names = await fs.list(location).catch((): string[] => []);
  const isLevelDb = names.includes('CURRENT') && names.some((name) => /^MANIFEST-\d+$/.test(name));
  if (!isLevelDb || names.includes('manifest')) return;
  throw new Error(
    `cannot open ${location}: it holds a LevelDB database, whose format Cellar does not read. Give another folder, and copy the entries into it with an iterator`,
  );
}
