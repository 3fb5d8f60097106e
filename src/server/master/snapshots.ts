/**
 * MasterService's methods on snapshots. Type, owner and TTL are kept in memory, only to be
 * reported. A snapshot is consistent at one TSO, whatever its type.
 */
import {
  DoNotRetryIOException,
  SnapshotExistsException,
  TableNotFoundException,
  canonicalTableName,
} from '../../base/model/index.ts';
import type { SnapshotDescription } from '../../base/model/index.ts';
import type { Decoded, Encodable } from '../../protocol/hbase/admin/schema.ts';
import type { ClusterFiles } from '../access/cluster_files.ts';
import { RemoteException } from '../rpc/exceptions.ts';
import { checkNewTable } from './master.ts';
import type { Master } from './master.ts';
import type { AdminHandlers } from './service.ts';

/** The time for which clients are asked to wait for a snapshot. */
const EXPECTED_TIMEOUT_MS = 300_000;
/** Failures that are remembered for clients that poll by name. */
const FAILURES_MAX = 100;
const FLUSH = 1;
const LAYOUT_VERSION = 2;

interface Requested {
  readonly type: number;
  readonly owner: string;
  readonly ttl: string;
  readonly maxFileSize: string | null;
}

export function snapshotHandlers(master: Master, files?: ClusterFiles): AdminHandlers {
  const { snapshots } = master.engine;
  /** The details of each snapshot's request, by its name. */
  const requested = new Map<string, Requested>();
  const all = (): SnapshotDescription[] => snapshots.list(() => true);
  const pending = new PendingSnapshots();
  return {
    Snapshot: async (request, call) => {
      const asked = snapshotOf(request);
      const name = asked.name ?? '';
      const { procId } = await master.procedure(
        { request, call, kind: 'SnapshotProcedure' },
        async () => {
          if (all().some((snapshot) => snapshot.name === name)) {
            const text = `Snapshot '${name}' already stored on the filesystem.`;
            throw new SnapshotExistsException(text);
          }
          const { type = FLUSH, ttl = '0', maxFileSize = null } = asked;
          const options = { MAX_FILESIZE: maxFileSize ?? 0 };
          await pending.run(name, async () => {
            await files?.prepareSnapshot(name);
            await snapshots.create(name, snapshotTable(master, asked), options);
            await files?.publishSnapshot(name);
          });
          requested.set(name, { type, owner: call.peer.user, ttl, maxFileSize });
        },
      );
      return { expectedTimeoutMs: EXPECTED_TIMEOUT_MS, procId };
    },
    GetCompletedSnapshots: (_, { peer }) => ({
      snapshots: all()
        .filter(({ isFixture }) => !isFixture || peer.isCellar === true)
        .map((snapshot) => describe(snapshot, requested.get(snapshot.name))),
    }),
    DeleteSnapshot: async (request) => {
      const name = snapshotOf(request).name ?? '';
      await snapshots.delete(name);
      requested.delete(name);
      await files?.withdrawSnapshot(name);
      return {};
    },
    IsSnapshotDone: (request) => {
      const name = snapshotOf(request).name ?? '';
      if (pending.isRunning(name)) return { value: false };
      if (all().some((snapshot) => snapshot.name === name)) return { value: true };
      pending.throwFailure(name);
      throw new RemoteException(
        'UnknownSnapshotException',
        `Snapshot ${name} is not currently running or one of the known completed snapshots.`,
      );
    },
    RestoreSnapshot: (request, call) =>
      master.procedure({ request, call, kind: 'RestoreSnapshotProcedure' }, () =>
        restore(master, snapshotOf(request)),
      ),
  };
}

/**
 * Tracks running and failed snapshots by name. Clients before 2.6 poll by name, not by procedure
 * id.
 */
class PendingSnapshots {
  readonly #running = new Set<{ readonly name: string }>();
  readonly #failures = new Map<string, unknown>();

  async run(name: string, take: () => Promise<void>): Promise<void> {
    const taking = { name };
    this.#running.add(taking);
    this.#failures.delete(name);
    try {
      await take();
    } catch (error) {
      if (this.#failures.size === FAILURES_MAX) this.#failures.clear();
      this.#failures.set(name, error);
      throw error;
    } finally {
      this.#running.delete(taking);
    }
  }

  isRunning(name: string): boolean {
    return [...this.#running].some((taking) => taking.name === name);
  }

  /** Throws the error of the last snapshot of this name, if it failed. */
  throwFailure(name: string): void {
    if (this.#failures.has(name)) throw this.#failures.get(name);
  }
}

function snapshotOf({ snapshot }: Decoded<'WithSnapshot'>): Decoded<'Snapshot'> {
  if (snapshot === undefined) throw new DoNotRetryIOException('snapshot is missing');
  return snapshot;
}

function snapshotTable(master: Master, asked: Decoded<'Snapshot'>): string {
  const table = asked.table;
  if (table === undefined) throw new DoNotRetryIOException('a snapshot must name its table');
  if (master.engine.catalog.find(canonicalTableName(table)) !== undefined) return table;
  throw new RemoteException(
    'SnapshotCreationException',
    `Table '${table}' doesn't exist, can't take snapshot.`,
    { cause: new TableNotFoundException(table) },
  );
}

/**
 * Restores a snapshot into its own table, which must be disabled, or clones it if the target does
 * not exist. Throws DoNotRetryIOException if the target is another existing table.
 */
async function restore({ engine }: Master, asked: Decoded<'Snapshot'>): Promise<void> {
  const name = asked.name ?? '';
  const [snapshot] = engine.snapshots.list((other) => other === name);
  const own = snapshot?.tables[0];
  const target = canonicalTableName(asked.table ?? own ?? name);
  checkNewTable(target);
  if (engine.catalog.find(target) === undefined) return engine.snapshots.clone(name, target);
  if (own !== undefined && own !== target) {
    throw new DoNotRetryIOException(
      `Snapshot ${name} is of table ${own}; it cannot be restored into ${target}, which exists`,
    );
  }
  return engine.snapshots.restore(name);
}

function describe(
  snapshot: SnapshotDescription,
  requested: Requested | undefined,
): Encodable<'Snapshot'> {
  const { name, tables, createdMs } = snapshot;
  const { type = FLUSH, owner = '', ttl = '0', maxFileSize = null } = requested ?? {};
  return {
    name,
    table: tables[0] ?? '',
    createdMs,
    type,
    version: LAYOUT_VERSION,
    owner,
    ttl,
    maxFileSize,
  };
}
