/** Logs when the cluster behind `cellar gateway` stops responding, and when it responds again. */
import { ConnectionException, TimeoutException } from '../../client/index.ts';
import type { GatewayContext } from './context.ts';

const PROBE_INTERVAL_MS = 5000;
/** A probe counts as failed after this time. The client would retry for much longer. */
const PROBE_PATIENCE_MS = 5000;

/** Probes the cluster with one call at a time. Returns a function that ends the watch. */
export function watchCluster(
  probe: () => Promise<unknown>,
  { env: { timers }, logger }: Pick<GatewayContext, 'env' | 'logger'>,
): () => void {
  let isStopped = false;
  let isLost = false;
  const lost = (reason: string): void => {
    if (!isLost) logger?.warn({ reason }, 'the cluster is unreachable');
    isLost = true;
  };
  const settle = (error: unknown): void => {
    if (isStopped) return;
    timer.cancel();
    // Any other error came from the cluster, which is therefore reachable.
    if (error instanceof ConnectionException || error instanceof TimeoutException) {
      lost(error.message);
    } else if (isLost) {
      logger?.warn({}, 'the cluster is reachable again');
      isLost = false;
    }
    timer = timers.after(PROBE_INTERVAL_MS, check);
  };
  const check = (): void => {
    timer = timers.after(PROBE_PATIENCE_MS, () => lost(`no response in ${PROBE_PATIENCE_MS} ms`));
    probe().then(() => settle(null), settle);
  };
  let timer = timers.after(PROBE_INTERVAL_MS, check);
  return () => {
    isStopped = true;
    timer.cancel();
  };
}
