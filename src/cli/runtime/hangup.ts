/** The signals that ask a command to stop. A server gets SIGHUP when its terminal closes. */
import type { Timers } from '../../io/index.ts';

const ECHO_MS = 1000;

/**
 * Calls `stop` at SIGINT and SIGTERM. Returns a function that unsubscribes. Signals within a second
 * count as one, because npx and `npm run` forward a Ctrl-C that the terminal has already delivered.
 */
export function onStopSignal(timers: Pick<Timers, 'after'>, stop: () => void): () => void {
  let [isEcho, isReleased] = [false, false];
  // Without a listener, an echo would end the process while it closes its store.
  const unsubscribe = (): void => {
    if (isReleased && !isEcho) process.off('SIGINT', task).off('SIGTERM', task);
  };
  const task = (): void => {
    if (isEcho) return;
    isEcho = true;
    timers.after(ECHO_MS, () => {
      isEcho = false;
      unsubscribe();
    });
    stop();
  };
  process.on('SIGINT', task).on('SIGTERM', task);
  return () => {
    isReleased = true;
    unsubscribe();
  };
}

/**
 * Calls `stop` at SIGHUP, unless `nohup` started the process. Returns a function that unsubscribes.
 * Node resets an inherited SIG_IGN at its start, so the only trace of `nohup` is the variable `_`, in
 * which the shell names the program that it ran.
 */
export function onHangup(stop: () => void): () => void {
  let isIgnored = /(?:^|\/)nohup$/.test(process.env['_'] ?? '');
  const task = (): void => {
    if (isIgnored) return;
    // The shell and the kernel each send one, and a second request would end the process at once.
    isIgnored = true;
    stop();
  };
  process.on('SIGHUP', task);
  return () => void process.off('SIGHUP', task);
}
