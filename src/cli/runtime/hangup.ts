/** SIGHUP, which a server gets when its terminal closes. */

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
