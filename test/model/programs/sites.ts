/** The ways to reach a store, and what can happen to each. */
import { once } from 'node:events';
import net from 'node:net';
import type { RunningServer, ServerConnection } from '../../../src/index.ts';
import type { SharedConnection, SharedOptions, StoreConnection } from '../../../src/index.ts';
import { EAGER, localTransactionsOf } from '../../support/local_reads.ts';
import type { Holder } from './holder.ts';
import type { Library } from './program.ts';

type Db = Pick<
  ServerConnection,
  | 'table'
  | 'admin'
  | 'regions'
  | 'transact'
  | 'transaction'
  | 'transactions'
  | 'backups'
  | 'tso'
  | 'close'
>;

interface Setting {
  library: Library;
  holder: Holder;
  folder: string;
  options: SharedOptions;
  /** A simulated disk, on which a store of this process can be killed. Null for the real one. */
  machine: InstanceType<Library['TestMachine']> | null;
}

export abstract class Site {
  /** Programs use the first. Concurrent transactions use a second too, where there can be one. */
  connections: Db[] = [];
  readonly isRemote: boolean = true;
  readonly mayRunLocally: boolean = false;
  /** The reads that its closed connections have answered from a holder's files. */
  localReadCount = 0;
  /** Likewise, the transactions that have returned from a run on those files. */
  localTransactionCount = 0;
  protected readonly setting: Setting;
  readonly #counted = new WeakSet<object>();

  constructor(setting: Setting) {
    this.setting = setting;
  }

  abstract open(): Promise<void>;
  /** Replaces the serving side in good order; if `isWeak`, by one whose default is SKIP_WAL. */
  abstract handOver(isWeak?: boolean): Promise<void>;
  /** Takes the serving side away without warning. */
  abstract crash(): Promise<void>;

  async close() {
    await Promise.all(this.connections.map((db) => db.close()));
    for (const db of this.connections as Partial<SharedConnection>[]) {
      if (this.#counted.has(db)) continue;
      this.localReadCount += db.localReadCount ?? 0;
      this.localTransactionCount += localTransactionsOf(db);
      this.#counted.add(db);
    }
  }

  async reopen() {
    await this.close();
    await this.open();
  }

  /** Closes the connections, and opens new ones after `use` has had the store to itself. */
  async withStore(use: (store: StoreConnection) => Promise<void>) {
    await this.close();
    const store = await this.openStore();
    await use(store).finally(() => store.close());
    await this.open();
  }

  /** Restarts the store without closing it. With FSYNC_WAL, unsynced data is lost too. */
  async kill() {
    const { machine, options } = this.setting;
    await (options.durability === 'FSYNC_WAL' ? machine!.crash() : machine!.kill());
    // The old store has lost its disk, so closing only stops its timers.
    await this.close().catch(() => undefined);
    await this.open();
  }

  /** Copies a table of the open store, and returns a function that goes on with that copy. */
  async copy(by: 'backup' | 'fork' | 'overwrite', table: string) {
    const { setting } = this;
    const [backups, folder] = [`${setting.folder}-backups`, `${setting.folder}-copy`];
    const tables = [table];
    if (by === 'fork') await this.connections[0]!.backups.fork(folder, { tables });
    else await this.connections[0]!.backups.create(backups, { tables });
    return async () => {
      if (by === 'overwrite')
        return this.connections[0]!.backups.restore(backups, { overwrite: true });
      await this.close();
      if (by === 'backup') await setting.library.restoreBackup(this.#env(), backups, folder);
      setting.folder = folder;
      return this.open();
    };
  }

  protected async join(connect: () => Promise<Db>) {
    this.connections = await Promise.all([connect(), connect()]);
  }

  protected openStore() {
    const { library, folder, options } = this.setting;
    return library.open(folder, { ...options, env: this.#env() });
  }

  /** Worker threads would take longer to start than a program runs. */
  #env() {
    const { library, machine } = this.setting;
    const real = library.realEnv({ workersMax: 0 });
    return machine === null ? real : { ...machine.env, clock: real.clock };
  }
}

/** It has no serving side that could go away. */
class Embedded extends Site {
  override readonly isRemote = false;

  async open() {
    this.connections = [await this.openStore()];
  }

  async handOver() {}
  async crash() {}
}

class Shared extends Site {
  override readonly mayRunLocally = true;
  protected readonly callerOptions: SharedOptions = {};
  #isWeak = false;

  async open() {
    const { library, holder, folder, options } = this.setting;
    await holder.hold(folder, options);
    await this.join(() => library.openShared(folder, { ...options, ...this.callerOptions }));
  }

  handOver(isWeak = false) {
    const { holder, folder, options } = this.setting;
    // A weak holder may refuse a successor that asks for more.
    this.#isWeak ||= isWeak;
    return holder.hold(folder, this.#isWeak ? { ...options, durability: 'SKIP_WAL' } : options);
  }

  crash() {
    return this.setting.holder.kill();
  }

  override async kill() {
    await super.close();
    await this.crash();
    await this.open();
  }

  override async close() {
    await super.close().finally(() => this.setting.holder.close());
  }
}

class LocalReads extends Shared {
  protected override readonly callerOptions = EAGER;
}

class Served extends Site {
  #serving!: Promise<{ store: StoreConnection; server: RunningServer }>;
  readonly #sockets: net.Socket[] = [];

  async open() {
    const { server } = await (this.#serving = this.#serve());
    const url = `hbase+rpc://${server.addresses.rpc}`;
    const options = { retryWrites: true, dial: () => this.#dial() };
    await this.join(
      async () => (await this.setting.library.connect(url, options)) as ServerConnection,
    );
  }

  async handOver() {
    await (this.#serving = this.#stop().then(() => this.#serve()));
  }

  async crash() {
    for (const socket of this.#sockets.splice(0)) socket.destroy();
  }

  override async close() {
    await super.close().finally(() => this.#stop());
  }

  async #serve() {
    const store = await this.openStore();
    return {
      store,
      server: await this.setting.library.startServer({
        connection: store,
        port: 0,
        allowedPaths: ['/'],
      }),
    };
  }

  async #stop() {
    const { store, server } = await this.#serving;
    // After a kill the server's close fails, and the store's timers would keep it in memory.
    await server.close().finally(() => store.close());
  }

  /** A restarted server has another port, because the old one may have been taken meanwhile. */
  async #dial() {
    const { server } = await this.#serving;
    const socket = net.connect(Number(server.addresses.rpc!.split(':')[1]), '127.0.0.1');
    await once(socket, 'connect');
    this.#sockets.push(socket);
    return socket.setNoDelay(true);
  }
}

export const SITES = {
  open: Embedded,
  openShared: Shared,
  localReads: LocalReads,
  connect: Served,
};
export type Way = keyof typeof SITES;
export const WAYS = Object.keys(SITES) as Way[];
export const isShared = (way: Way) => way === 'openShared' || way === 'localReads';

/**
 * Throws if a runner of the way `localReads` has had fewer than `perProgram` local reads for each
 * program, or hardly any local transaction.
 */
export function checkLocalReads(
  runner: { way: Way } & Record<
    'localReadCount' | 'localTransactionCount' | 'programCount',
    number
  >,
  perProgram: number,
) {
  const { way, localReadCount, localTransactionCount, programCount } = runner;
  // A few programs may well make no read that can be local.
  if (way !== 'localReads' || programCount < 20) return;
  if (localReadCount < perProgram * programCount)
    throw new Error(`${programCount} programs had only ${localReadCount} local reads`);
  if (localTransactionCount < programCount / 10)
    throw new Error(
      `${programCount} programs had only ${localTransactionCount} local transactions`,
    );
}
