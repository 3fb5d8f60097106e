/** Copies and describes folders of the simulated disk. */
import type { Env } from '../../src/io/index.ts';

/** Copies a folder as `cp -r` does, but for the lock of a store that is open. */
export async function copyTree({ fs }: Env, from: string, to: string): Promise<void> {
  await fs.ensureFolder(to);
  for (const name of await fs.list(from)) {
    const [source, target] = [`${from}/${name}`, `${to}/${name}`];
    if ((await fs.stat(source))?.isDirectory) await copyTree({ fs } as Env, source, target);
    else if (name !== 'LOCK') await fs.copy(source, target);
  }
}

/** Returns every path below `dir`, files with their sizes; null if `dir` is absent. */
export async function treeOf(env: Env, dir: string): Promise<string[] | null> {
  const stat = await env.fs.stat(dir);
  if (stat === null) return null;
  if (!stat.isDirectory) return [`${dir} ${stat.sizeBytes}`];
  const lines = [dir];
  for (const name of (await env.fs.list(dir)).toSorted()) {
    lines.push(...((await treeOf(env, `${dir}/${name}`)) ?? []));
  }
  return lines;
}
