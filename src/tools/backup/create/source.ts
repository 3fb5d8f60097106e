/**
 * The store as a backup sees it. A backup has its own `env`, through which it reaches its target, and
 * goes on while the store closes, because a close waits for backups and takes the last one.
 */
import {
  ownTableOf,
  asAutomatic,
  captureTables,
  hiddenName,
  scanWhileClosing,
} from '../../../core/engine/index.ts';
import type { BackupHost, Capture, RegionServer, StoreParts } from '../../../core/engine/index.ts';
import { LEDGER_TABLE, Ledger, type LedgerRecord } from '../../../core/two_phase/index.ts';
import type { Env } from '../../../io/index.ts';
import type { Edit } from '../../../storage/manifest/index.ts';

type EditsAt = (tso: bigint) => readonly Edit[];

/** A plain object, so `{ ...source, env }` is the same store with another way to the target. */
export interface BackupSource extends StoreParts {
  /** Takes a checkpoint, as `captureTables` does. */
  readonly capture: (names: () => readonly string[], further: EditsAt) => Promise<Capture>;
  /** Commits the end of an incremental backup, and returns its TSO. */
  readonly commitEnd: (id: string, editsAt: EditsAt) => Promise<bigint>;
  /** Waits until every commit so far is on disk. */
  readonly syncCommits: () => Promise<void>;
  /** Returns the two-phase transactions that were prepared as of a TSO. */
  readonly preparedAsOf: (tso: bigint) => Promise<LedgerRecord[]>;
  readonly schema: Pick<BackupHost['schema'], 'inOrder'>;
  readonly installer: Pick<BackupHost['installer'], 'whenRecorded'>;
  readonly background: Pick<BackupHost['background'], 'flushTable' | 'releaseLog'>;
}

/** Returns the store's parts with another `env`. */
export function partsOf(store: StoreParts, env: Env): StoreParts {
  const { layout, logger, manifest, oracle, catalog, pins, readPoint, log, past, files, archive } =
    store;
  return {
    env,
    layout,
    logger,
    manifest,
    oracle,
    catalog,
    pins,
    readPoint,
    log,
    past,
    files,
    archive,
  };
}

/** Returns the source of a backup. The commits of a scheduled one never confirm a wrong clock. */
export function sourceOf(
  engine: RegionServer,
  takenBy: 'hand' | 'schedule',
  env: Env = engine.env,
): BackupSource {
  const { catalog, manifest, files, schema, installer, background } = engine;
  const isAutomatic = takenBy === 'schedule';
  const flusher = isAutomatic
    ? { flushTogether: background.flushAutomatically.bind(background) }
    : background.flusher;
  return {
    ...partsOf(engine, env),
    schema,
    installer,
    background,
    capture: (names, further) =>
      captureTables({ catalog, manifest, files, schema, background: { flusher } }, names, further),
    commitEnd(id, editsAt) {
      const control = { kind: 'backup', id } as const;
      return installer.commitControl(isAutomatic ? asAutomatic(control) : control, editsAt);
    },
    syncCommits: () => engine.syncCommits(),
    preparedAsOf(tso) {
      const name = hiddenName(LEDGER_TABLE);
      const ledger = new Ledger(engine, ownTableOf(engine, name));
      return ledger.preparedAsOf(tso, (options) => scanWhileClosing(engine, name, options));
    },
  };
}
