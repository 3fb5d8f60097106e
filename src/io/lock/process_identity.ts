/**
 * Identifies a process. Process ids are reused, and mean nothing after a reboot or in another
 * container, so on Linux the identity also has the start time, the boot id and the PID namespace.
 */
import { readFileSync, readlinkSync } from 'node:fs';
import * as os from 'node:os';
import { isForbiddenByRuntime, systemCode } from '../real/errors.ts';

export interface ProcessIdentity {
  readonly pid: number;
  /** In the platform's own unit; empty if unknown. */
  readonly startTime: string;
  /** Differs after each boot of the machine; empty if unknown. */
  readonly boot: string;
  /** The PID namespace; empty if unknown. */
  readonly pidSpace: string;
  readonly host: string;
}

/** `unknown`: it cannot be seen from here, being in another container or on another machine. */
type Liveness = 'alive' | 'dead' | 'unknown';

/** Returns what `read` finds in /proc; empty if the system has no such entry. */
function textOrEmpty(read: () => string): string {
  // Wine shows the /proc of Linux, whose process ids are not those of Windows.
  if (process.platform === 'win32') return '';
  try {
    return read().trim();
  } catch (error) {
    // Deno shows /proc only to a program that has all permissions.
    if (systemCode(error) !== '' || isForbiddenByRuntime(error)) return '';
    throw error;
  }
}

/** Returns a field of /proc/PID/stat after the command, by its number in proc(5); empty if unknown. */
function statFieldOf(pid: number, field: number): string {
  const stat = textOrEmpty(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  // The command, field 2, may hold anything but ends at ')'.
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[field - 3] ?? '';
}

/** Returns the ticks from the boot to the start of a process. */
const startTimeOf = (pid: number): string => statFieldOf(pid, 22);

const parentPidOf = (pid: number): number => Number(statFieldOf(pid, 4));

/** A killed process whose parent has not asked for its status keeps its number, but holds nothing. */
const isZombie = (pid: number): boolean => ['Z', 'X'].includes(statFieldOf(pid, 3));

export function ownIdentity(): ProcessIdentity {
  return {
    pid: process.pid,
    startTime: startTimeOf(process.pid),
    boot: textOrEmpty(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8')),
    pidSpace: textOrEmpty(() => readlinkSync('/proc/self/ns/pid')),
    host: os.hostname(),
  };
}

/** Returns the network namespace of this process; empty where the platform has none. */
export function networkSpace(): string {
  return textOrEmpty(() => readlinkSync('/proc/self/ns/net'));
}

/** Returns null if the runtime forbids the question, as Deno does without `--allow-run`. */
function pidExists(pid: number): boolean | null {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    if (isForbiddenByRuntime(error)) return null;
    // EPERM: it is there and belongs to somebody else.
    return systemCode(error) !== 'ESRCH';
  }
}

/** Whether the process that `other` describes still runs, as seen from this one. */
export function livenessOf(other: ProcessIdentity, own: ProcessIdentity): Liveness {
  if (own.boot !== '' && other.boot !== '') {
    // Another boot of this machine, or another machine, which then has a name of its own.
    if (own.boot !== other.boot) return own.host === other.host ? 'dead' : 'unknown';
    if (own.pidSpace !== other.pidSpace) return 'unknown';
  } else if (own.host !== other.host || own.boot !== other.boot) {
    // Windows and Linux share a host name under WSL and Wine, but not their process ids.
    return 'unknown';
  }
  const exists = pidExists(other.pid);
  if (exists === null) return 'unknown';
  if (!exists || isZombie(other.pid)) return 'dead';
  const startTime = startTimeOf(other.pid);
  if (startTime === '' || other.startTime === '') return 'alive';
  return startTime === other.startTime ? 'alive' : 'dead';
}

/** Returns whether a process has started this one. Without /proc, only the parent is known. */
export function isAncestor(pid: number): boolean {
  for (let one = process.ppid; one > 0; one = parentPidOf(one)) if (one === pid) return true;
  return false;
}

/** Returns this process and its user in words, as `process 12 of user shop`. */
export function describeOwnProcess(): string {
  let user: string;
  try {
    user = os.userInfo().username;
  } catch {
    // A container's user often has no name.
    user = String(process.geteuid?.() ?? 'unknown');
  }
  return `process ${process.pid} of user ${user}`;
}
