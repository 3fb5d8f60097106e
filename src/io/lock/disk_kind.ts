/** Judges the disk of a folder by the type of its file system. */
import { statfsSync, statSync } from 'node:fs';
import { orNull, systemCode } from '../real/errors.ts';

/**
 * `fuse`: a local block device behind FUSE (exFAT, NTFS), where each spelling of a name may have an
 * inode number of its own. `unknown`: other FUSE, the shared folders of virtual machines, and
 * systems that report no type.
 */
export type DiskKind = 'local' | 'fuse' | 'network' | 'unknown';

/** Values of `f_type` in statfs(2). */
const NETWORK_TYPES: ReadonlySet<number> = new Set([
  0x6969, // NFS
  0x517b, // SMB
  0xff534d42, // CIFS
  0xfe534d42, // SMB2
  0x00c36400, // Ceph
  0x5346414f, // OpenAFS
  0x6b414653, // kAFS
  0x0bd00bd0, // Lustre
  0x01161970, // GFS2
  0x7461636f, // OCFS2
  0x47504653, // GPFS
  0x19830326, // BeeGFS
]);
const GUEST_TYPES: ReadonlySet<number> = new Set([
  0x01021997, // 9P
  0x786f4256, // VirtualBox
  0x6a656a63, // Docker Desktop
  0x7c7c6673, // Parallels
]);
const FUSE_TYPE = 0x65735546;
const RESERVING_TYPES: ReadonlySet<number> = new Set([
  0xef53, // ext4
  0x58465342, // XFS
  0x9123683e, // btrfs
  0x01021994, // tmpfs
  0x794c7630, // overlayfs, whose upper layer cannot be NFS
]);

/** Implements `FileSystem.reservesAtWrite`. */
export const reservesAtWrite = (folder: string): boolean =>
  process.platform === 'linux' &&
  orNull(() => RESERVING_TYPES.has(statfsSync(folder).type >>> 0)) === true;

/** Returns the kind of disk that holds `folder`, which is a real path. */
export function diskKindOf(folder: string): DiskKind {
  if (process.platform === 'win32') return folder.startsWith('\\\\') ? 'network' : 'unknown';
  if (process.platform !== 'linux') return 'unknown';
  try {
    const type = statfsSync(folder).type >>> 0;
    if (NETWORK_TYPES.has(type)) return 'network';
    // FUSE over a block device (exFAT, NTFS) has that device's major number; other FUSE has 0.
    if (type === FUSE_TYPE) return (statSync(folder).dev & 0xfff00) === 0 ? 'unknown' : 'fuse';
    return GUEST_TYPES.has(type) ? 'unknown' : 'local';
  } catch (error) {
    if (systemCode(error) === '') throw error;
    return 'unknown';
  }
}
