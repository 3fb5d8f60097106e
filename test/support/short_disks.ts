/** Disks that are too full to sort a load or an import. */
import type { SimFs } from '../../src/io/index.ts';

const isSpill = (path: string) => path.includes('tmp/bulk/');

/**
 * Lets another program fill the disk at one step of a run, from the spill to the commit, and leave
 * once the run removes a file. Returns the kinds of the steps so far.
 */
export function fillAtStep(fs: SimFs, step: number): readonly string[] {
  const steps: string[] = [];
  let isMerged = false;
  let isOver = false;
  fs.failWhen = ({ kind, path }) => {
    if (kind === 'remove') {
      isMerged ||= isSpill(path);
      if (isSpill(path) ? !steps.includes('commit') : path.includes('/data/'))
        fs.capacityBytes = Infinity;
    }
    if (kind !== 'write' || isOver || (steps.length === 0 && !isSpill(path))) return null;
    const isManifest = /manifest/i.test(path);
    if (isSpill(path)) steps.push('spill');
    else if (isMerged) steps.push('commit');
    else steps.push(isManifest ? 'note' : 'file');
    const isDue = steps.length - 1 === step;
    if (isDue) fs.capacityBytes = fs.usedBytes;
    isOver = isDue || (isMerged && isManifest);
    return null;
  };
  return steps;
}

/** Leaves so many bytes of the disk free. Returns the least that is free beside a spill file. */
export function limitDisk(fs: SimFs, freeBytes: number): { leastFreeBytes: number } {
  const seen = { leastFreeBytes: freeBytes };
  let hasSpill = false;
  fs.capacityBytes = fs.usedBytes + freeBytes;
  fs.failWhen = ({ kind, path }) => {
    if (hasSpill)
      seen.leastFreeBytes = Math.min(seen.leastFreeBytes, fs.capacityBytes - fs.usedBytes);
    if (isSpill(path)) hasSpill = kind !== 'remove';
    return null;
  };
  return seen;
}
