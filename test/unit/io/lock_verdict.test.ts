/** Whether the holder that LOCK names may be succeeded, given that the kernel lock was free. */
import { expect, test } from 'vitest';
import { ownIdentity } from '../../../src/io/lock/process_identity.ts';
import { judgeHolder } from '../../../src/io/lock/verdict.ts';

const own = {
  ...ownIdentity(),
  boot: 'boot',
  token: 'a',
  sinceMs: 0,
  address: null,
  folderId: '1:2',
  means: ['socket net:[1]', 'flock'],
  disk: 'local',
};
const container = { pidSpace: 'pid:[9]', host: 'c0ffee' };
const released = { folderId: '', means: [], disk: '' };
const windows = { boot: '', folderId: '7:8', means: ['pipe', 'file'], disk: 'unknown' };
const elsewhere = { boot: 'other', host: 'other' };

test.each([
  ['an ended worker thread of a live process', {}, 'local', 'gone'],
  ['a dead container', { ...container, means: ['socket net:[9]', 'flock'] }, 'local', 'gone'],
  ['a container without flock', { ...container, means: ['socket net:[9]'] }, 'local', 'watch'],
  ['a container of an earlier boot', { ...container, boot: 'other' }, 'local', 'gone'],
  ['the holder of the original of this copy', { folderId: '7:8' }, 'local', 'gone'],
  ['perhaps another spelling under FUSE', { folderId: '1:8', disk: 'fuse' }, 'fuse', 'watch'],
  ['perhaps another mount of this folder', { folderId: '7:2' }, 'unknown', 'watch'],
  ['another host on NFS', { ...elsewhere, disk: 'network' }, 'network', 'remote'],
  ['an NFS client, seen from the server', { ...elsewhere, disk: 'network' }, 'local', 'remote'],
  ['this host name on NFS after a boot', { boot: 'other', disk: 'network' }, 'network', 'watch'],
  ['Windows, seen from WSL', { ...windows, pid: 2 ** 30 }, 'unknown', 'watch'],
  ['0.1.0, alive', released, 'local', 'alive'],
  ['0.1.0, dead', { ...released, pid: 2 ** 30 }, 'local', 'gone'],
  ['0.1.0 in a container', { ...released, ...container }, 'local', 'watch'],
  ['0.1.0 on another host', { ...released, ...elsewhere }, 'network', 'remote'],
])('%s', (_, holder, disk, verdict) => {
  expect(judgeHolder({ ...own, ...holder }, { ...own, disk })).toBe(verdict);
});
