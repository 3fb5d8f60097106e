import { SimFs } from '../../../src/io/index.ts';

/**
 * Gives the files under `folder` a disk of `bytes`. The WAL and the manifest cannot be scaled down
 * as far as the data, so they lie outside it, and the store files cannot borrow their space.
 */
export function limitFolder(disk: SimFs, folder: string, bytes: number) {
  const measureFree = () =>
    disk
      .paths()
      .filter((path) => path.startsWith(folder))
      .reduce((free, path) => free - disk.peek(path).length, bytes);
  disk.freeBytes = () => Promise.resolve(Math.max(0, measureFree()));
  disk.writeTo = (file, path, data, at) => {
    if (path.startsWith(folder)) disk.capacityBytes = disk.usedBytes + Math.max(0, measureFree());
    try {
      SimFs.prototype.writeTo.call(disk, file, path, data, at);
    } finally {
      disk.capacityBytes = Infinity;
    }
  };
}
