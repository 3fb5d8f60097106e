/** The state and checks that the handlers of the master's services share. */
import {
  ConstraintException,
  NamespaceNotFoundException,
  TableExistsException,
  TableNotFoundException,
  isHiddenTable,
} from '../../base/model/index.ts';
import type { RegionService, TableState } from '../../core/engine/index.ts';
import type { Region } from '../../storage/region/index.ts';
import { physicalMsOf } from '../../storage/tso/index.ts';
import { FILES_TABLE, META_TABLE, NAMESPACE_TABLE } from '../meta/index.ts';
import type { Cluster } from '../meta/index.ts';
import type { RpcCall } from '../rpc/service.ts';
import { Procedures, nonceOf } from './procedures.ts';
import type { Nonced, Work } from './procedures.ts';

export class Master {
  readonly cluster: Cluster;
  readonly engine: RegionService;
  readonly procedures: Procedures;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.engine = cluster.engine;
    this.procedures = new Procedures(cluster.engine.env);
  }

  /** Runs the work as a procedure and returns its id. */
  async procedure(
    { request, call, kind, failsLater = false }: ProcedureCall,
    work: Work,
  ): Promise<{ procId: number }> {
    const owner = call.peer.user;
    const asked = { kind, owner, nonce: nonceOf(request), failsLater };
    return { procId: await this.procedures.run(asked, () => this.engine.track(work)) };
  }

  /** Throws NamespaceNotFoundException. */
  checkNamespace(name: string): void {
    if (this.engine.schema.namespaces().includes(name)) return;
    throw new NamespaceNotFoundException(name);
  }

  /** Returns the time of the region's oldest file from a major compaction, in Unix ms, or 0. */
  majorCompactionMs(region: Region): number {
    const stamps = region.stores.flatMap(({ files }) =>
      files.flatMap(({ info }) => {
        const record = this.engine.manifest.get('file', info.id);
        return record?.flags.includes('major') === true ? [physicalMsOf(record.addedTso)] : [];
      }),
    );
    return stamps.length === 0 ? 0 : Math.min(...stamps);
  }

  /** Returns a user's table. Throws TableNotFoundException with the bare name, as HBase does. */
  table(name: string): TableState {
    const table = this.engine.catalog.find(name);
    if (table === undefined) throw new TableNotFoundException(name);
    return table;
  }
}

interface ProcedureCall {
  readonly request: Nonced;
  readonly call: RpcCall;
  readonly kind: string;
  /** A failure is reported only in the procedure's result, as HBase does here. Default false. */
  readonly failsLater?: boolean;
}

export const isSystemTable = (name: string): boolean =>
  name === META_TABLE || name === NAMESPACE_TABLE || name === FILES_TABLE;

/** Throws ConstraintException for a system table. `what` is the refused operation. */
export function refuseSystemTable(name: string, what: string): void {
  if (isSystemTable(name)) throw new ConstraintException(`Cannot ${what} catalog table ${name}`);
}

/**
 * Throws TableExistsException for a system table's name, and ConstraintException for a hidden
 * one's.
 */
export function checkNewTable(name: string): void {
  if (isSystemTable(name)) throw new TableExistsException(name);
  if (isHiddenTable(name))
    throw new ConstraintException(
      `Cannot create table ${name}: the store reserves this name for its own table`,
    );
}
