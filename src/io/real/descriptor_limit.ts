/** The process's limit of file descriptors, which files and connections share. */
import { readFileSync } from 'node:fs';

/** The least that Node gets on macOS. Windows has no such limit. */
const LIMIT_DEFAULT = 10_240;

/** The parts of the limit that each use may take. Each gateway has its own. The rest is for writers. */
export const DESCRIPTOR_SHARES: Readonly<
  Record<'files' | 'rpc' | 'http' | 'gateway' | 'zookeeper' | 'undecided', number>
> = {
  files: 1 / 4,
  rpc: 1 / 4,
  http: 1 / 8,
  gateway: 1 / 16,
  zookeeper: 1 / 16,
  undecided: 1 / 16,
};

/** Returns `wanted`, or fewer if so many connections would leave the store no descriptors. */
export function connectionsAllowed(wanted: number, use: keyof typeof DESCRIPTOR_SHARES): number {
  return Math.min(wanted, Math.ceil(descriptorLimit() * DESCRIPTOR_SHARES[use]));
}

/** Returns the soft limit of open descriptors, or a default where the system does not report it. */
export function descriptorLimit(): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'latin1');
    return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? LIMIT_DEFAULT);
  } catch {
    return LIMIT_DEFAULT;
  }
}
