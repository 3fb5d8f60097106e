/**
 * Looks after the files of listening sockets. Cleaners of /tmp remove them too early, and Bun and
 * `process.exit` leave them behind.
 */
import { existsSync, unlinkSync } from 'node:fs';
import { systemTimers } from '../real/timers.ts';
import { HEARTBEAT_MS } from './record.ts';
import { SOCKET_FILE } from './socket_names.ts';

/** One listener serves them all, because Node warns of more than ten. */
const files = new Set<string>();

/**
 * If the socket has a file, calls `listenAgain` every two seconds while that is missing, and removes
 * it at exit. Returns a function that ends both.
 */
export function keepSocketFile(path: string, listenAgain: () => void): () => void {
  if (!SOCKET_FILE.test(path)) return () => undefined;
  if (files.size === 0) process.on('exit', removeAll);
  files.add(path);
  const look = (): void => {
    try {
      if (!existsSync(path)) listenAgain();
    } catch {
      // The runtime's permissions may forbid /tmp, and the socket then never had a file.
    }
  };
  const timer = systemTimers.setInterval(look, HEARTBEAT_MS).unref();
  return () => {
    systemTimers.clearInterval(timer);
    if (files.delete(path) && files.size === 0) process.off('exit', removeAll);
  };
}

function removeAll(): void {
  for (const file of files) {
    try {
      unlinkSync(file);
    } catch {
      // A file that is gone, or cannot be removed, must not change the exit code.
    }
  }
}
