/** Calls to the server of a region and to the master, with relocation and retries. */
import type { RpcRequest } from '../../protocol/hbase/client/index.ts';
import type { Address } from '../options.ts';
import type { Decode } from '../rpc/channel.ts';
import { isStaleLocation } from '../rpc/session.ts';
import type { Operation, Repeatable, Session } from '../rpc/session.ts';
import { CLIENT_SERVICE, Locator } from './locator.ts';
import type { Location } from './locator.ts';
import type { Registry } from './registry.ts';

export interface RegionCall<T> {
  readonly table: string;
  readonly row: Uint8Array;
  readonly isRepeatable: Repeatable;
  /** Default: ClientService. */
  readonly service?: string;
  /** Builds the request for each location. */
  readonly request: (location: Location) => RpcRequest;
  readonly decode: Decode<T>;
}

export class Cluster {
  readonly session: Session;
  readonly locator: Locator;
  /** Whether the server is Cellar. */
  isCellar: boolean = false;
  /** The addresses of the servers whose MultiRowMutationEndpoint is known to check conditions. */
  readonly checkingServers: Set<string> = new Set();
  readonly #registry: Registry;
  #master: Address | null = null;

  constructor(session: Session, registry: Registry, meta: Address) {
    this.session = session;
    this.#registry = registry;
    this.locator = new Locator(session, registry, meta);
  }

  /** Calls the server of the region that holds the row, and returns the decoded response. */
  async callRegion<T>(op: Operation, call: RegionCall<T>): Promise<T> {
    const { locator } = this;
    const { table, row, service = CLIENT_SERVICE } = call;
    for (;;) {
      const location = locator.cached(table, row) ?? (await locator.locate(op, table, row));
      const request = call.request(location);
      try {
        return await op.call(location.address, service, request, call.decode);
      } catch (failure) {
        await locator.failed(op, location, failure);
        op.judge(failure, call.isRepeatable);
      }
      await op.pause();
    }
  }

  /** Calls the active master, and returns the decoded response. */
  async callMaster<T>(
    op: Operation,
    request: RpcRequest,
    decode: Decode<T>,
    isRepeatable: boolean,
  ): Promise<T> {
    for (;;) {
      const master = this.#master ?? (await op.retrying(() => op.within(this.#registry.master())));
      this.#master = master;
      try {
        return await op.call(master, 'MasterService', request, decode);
      } catch (failure) {
        if (isStaleLocation(failure) && this.#master === master) this.#master = null;
        op.judge(failure, isRepeatable);
      }
      await op.pause();
    }
  }
}
