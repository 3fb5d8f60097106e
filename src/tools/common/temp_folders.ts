/** Keeps the temporary files of an open store's backups and restores on its own disk. */
import type { Env } from '../../io/index.ts';
import { DataLayout } from '../../storage/manifest/index.ts';

/** Returns `env` with temporary folders in the store, whose next open removes what a kill leaves. */
export function withTempInStore(env: Env, storeDir: string): Env {
  const newTempFolder = async (): Promise<string> => {
    const name = Buffer.from(env.random.bytes(16)).toString('hex');
    const dir = `${new DataLayout(storeDir).tmp}/bulk/${name}`;
    await env.fs.ensureFolder(dir);
    return dir;
  };
  return { ...env, newTempFolder };
}
