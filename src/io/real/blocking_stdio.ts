/** Synchronous exchanges with the parent process, over the standard streams that it holds. */
import { readSync, writeSync } from 'node:fs';

const STDIN = 0;
const STDOUT = 1;
const NEWLINE = 10;
const CHUNK_SIZE = 64 * 1024;

interface PipeStream {
  readonly _handle?: { setBlocking?(isBlocking: boolean): void } | null;
}

/**
 * Returns a function that writes a line to standard output, and blocks the process until a line
 * with `prefix` arrives on standard input. That function returns the rest of the line, and throws
 * if the input ends first. Other input goes to the readers of `process.stdin` afterwards.
 */
export function blockingExchange(prefix: string): (line: string) => string {
  const chunk = Buffer.allocUnsafeSlow(CHUNK_SIZE);
  const pause = new Int32Array(new SharedArrayBuffer(4));
  const whenReady = (transfer: () => number): number => {
    for (;;) {
      try {
        return transfer();
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
        Atomics.wait(pause, 0, 0, 1);
      }
    }
  };
  const readLines = (): string[] => {
    let text = '';
    for (;;) {
      const length = whenReady(() => readSync(STDIN, chunk));
      if (length === 0) throw new Error('standard input has ended');
      text += chunk.toString('latin1', 0, length);
      if (chunk[length - 1] === NEWLINE) return text.slice(0, -1).split('\n');
    }
  };
  return (line) => {
    const bytes = Buffer.from(`${line}\n`, 'latin1');
    for (let at = 0; at < bytes.length;) at += whenReady(() => writeSync(STDOUT, bytes, at));
    // Node has no public way to block on a pipe. Without this one, each exchange polls for 1 ms.
    const handle = (process.stdin as PipeStream)._handle;
    handle?.setBlocking?.(true);
    try {
      let reply: string | undefined;
      while (reply === undefined) {
        for (const read of readLines()) {
          if (read.startsWith(prefix)) reply = read.slice(prefix.length);
          else process.nextTick(() => process.stdin.unshift(`${read}\n`, 'latin1'));
        }
      }
      return reply;
    } finally {
      handle?.setBlocking?.(false);
    }
  };
}
