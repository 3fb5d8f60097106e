/** The process's limit of file descriptors, which files and connections share. */
import { readFileSync } from 'node:fs';

/** The lower of what Node gets on macOS (10,240) and on Windows. */
const LIMIT_DEFAULT = 8192;

/** Returns the soft limit of open descriptors, or a default where the system does not report it. */
export function descriptorLimit(): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'latin1');
    return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? LIMIT_DEFAULT);
  } catch {
    return LIMIT_DEFAULT;
  }
}
