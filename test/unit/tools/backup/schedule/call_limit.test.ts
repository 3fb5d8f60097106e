import { expect, test } from 'vitest';
import { findMount } from '../../../../../src/io/real/mounts.ts';
import { CallLimit, serverOf } from '../../../../../src/tools/backup/schedule/call_limit.ts';

const MOUNTS = String.raw`/dev/sda1 / ext4 rw 0 0
/dev/sdb1 /srv ext4 rw 0 0
nas:/one /mnt/one nfs4 rw 0 0
nas:/two /mnt/two nfs4 rw 0 0
//nas/three /mnt/my\040share cifs rw 0 0
ops@other:/ /mnt/ssh fuse.sshfs rw 0 0
[fd00::1]:/six /mnt/six nfs4 rw 0 0
gone:/x /mnt/usb/below nfs4 rw 0 0
/dev/sdc1 /mnt/usb ext4 rw 0 0
`;

test.each([
  ['/mnt/one/a', 'nas'],
  ['/mnt/two', 'nas'],
  ['/mnt/my share/a', 'nas'],
  ['/mnt/ssh/a', 'other'],
  ['/mnt/six/a', '[fd00::1]'],
  ['/mnt/usb/below/a', '/mnt/usb'],
  ['/mnt/ones/a', '/mnt'],
  ['/srv/backups/a/b', '/srv/backups'],
  ['/srv/shop', '/srv/shop'],
  ['Z:/backups/a', '/Z:'],
  ['//host/share/a', '/host'],
])('%s is on the server %s', (folder, server) => {
  const fs = { mountOf: (path) => findMount(MOUNTS, path) };
  expect(serverOf(fs, folder, '/srv/shop/db')).toBe(server);
});

test('a server gets two calls, one of them serial, and all servers three', async () => {
  const limit = new CallLimit();
  const running = new Map<string, () => void>();
  for (const name of ['a1 serial', 'a2 serial', 'a3', 'a4', 'b1 serial', 'c1']) {
    const start = () => new Promise<void>((end) => running.set(name, end));
    limit.enqueue(start, name[0]!, name.endsWith('serial'));
  }
  const end = async (name) => {
    running.get(name)!();
    running.delete(name);
    await Promise.resolve();
    return [...running.keys()];
  };
  expect([...running.keys()]).toEqual(['a1 serial', 'a3', 'b1 serial']);
  expect(await end('b1 serial')).toEqual(['a1 serial', 'a3', 'c1']);
  expect(await end('a1 serial')).toEqual(['a3', 'c1', 'a2 serial']);
});
