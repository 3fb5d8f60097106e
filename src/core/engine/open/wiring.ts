/** Connects the WAL and the oracle to the manifest and the read point, for any kind of store. */
import { joinHalves } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { logBoundsOf, putLogEnd, putLogStart } from '../../../storage/manifest/index.ts';
import type { Manifest } from '../../../storage/manifest/index.ts';
import { Oracle, inManifest } from '../../../storage/tso/index.ts';
import { SEGMENT_HEADER_SIZE } from '../../../storage/wal/index.ts';
import type { LogListener, LogOptions } from '../../../storage/wal/index.ts';
import type { Logger } from '../logger.ts';
import type { Settings } from '../options.ts';
import type { RegionServer } from '../region_server.ts';
import type { ReadPoint } from '../state/read_point.ts';

export const logListener = (
  readPoint: ReadPoint,
  engine: { readonly current: RegionServer | null },
): LogListener => ({
  advanced: (readHigh, readLow, durableHigh, durableLow) =>
    readPoint.advanced(readHigh, readLow, durableHigh, durableLow),
  stalled: (error) => readPoint.refuseReaders(error),
  failed: (error) => {
    invariant(engine.current !== null, 'a log fails only in use');
    engine.current.logFailed(error);
  },
});

export function logOptionsOf(
  settings: Settings,
  manifest: Manifest,
): LogOptions & { storeId: Uint8Array } {
  return {
    segmentBytes: settings.logSegmentBytes,
    asyncSyncMs: settings.asyncSyncMs,
    blockingSync: settings.blockingSync,
    storeId: Buffer.from(manifest.store.storeId, 'hex'),
    onRolled: (segment) => {
      // The log is valid without this note, and a failed manifest is reported by `onFailed`.
      manifest.commit([putLogEnd({ segment, offset: SEGMENT_HEADER_SIZE })]).catch(() => undefined);
    },
    // If a full disk stopped the manifest's rewrite at open, no record may precede it.
    beforeFirstWrite: () => manifest.migrate(),
    recordStart: async (segment) => {
      // The start never moves back: a displaced holder may still remove a segment before it.
      const start = logBoundsOf(manifest).start ?? 0;
      if (segment > start) await manifest.commit([putLogStart(segment)]);
    },
  };
}

export function openOracle(deps: {
  readonly env: Env;
  readonly manifest: Manifest;
  readonly readPoint: ReadPoint;
  readonly settings: Settings;
  readonly logger: Logger;
  readonly lastTso: bigint;
}): Promise<Oracle> {
  const { env, manifest, readPoint, settings, logger, lastTso } = deps;
  return Oracle.open({
    env,
    persistence: inManifest(manifest),
    largestTso: lastTso,
    dataExists: lastTso > 0n,
    serverId: manifest.store.serverId,
    knobs: settings.oracle,
    ...(settings.tsoFloor === null ? {} : { repairFloor: settings.tsoFloor }),
    committed: () => joinHalves(readPoint.high, readPoint.low),
    durable: () => joinHalves(readPoint.durableHigh, readPoint.durableLow),
    warn: (text) => logger.warn({}, text),
  });
}
