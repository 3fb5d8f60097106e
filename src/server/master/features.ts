/**
 * MasterService's methods on procedures, and on features that a single server lacks: security,
 * quotas and replication. Those respond as HBase does with the feature turned off.
 */
import { DoNotRetryIOException } from '../../base/model/index.ts';
import type { Decoded } from '../../protocol/hbase/admin/schema.ts';
import { MessageWriter, serverNameText } from '../../protocol/hbase/index.ts';
import { boolMessage, noLogEntries, nothing } from '../meta/handlers.ts';
import type { Handler, Handlers } from '../meta/handlers.ts';
import { RemoteException } from '../rpc/exceptions.ts';
import { isSystemTable } from './master.ts';
import type { Master } from './master.ts';
import type { AdminHandlers } from './service.ts';

/** SecurityCapabilitiesResponse.Capability */
const SIMPLE_AUTHENTICATION = 0;
/** The procedure by which clients that lack FlushTable flush a table. */
const FLUSH_PROCEDURE = 'flush-table-proc';
/** The procedure that snapshots an enabled table. Its instance is the snapshot's name. */
const SNAPSHOT_PROCEDURE = 'online-snapshot';
const EXPECTED_TIMEOUT_MS = 60_000;

const refuse =
  (message: string): Handler =>
  () => {
    throw new DoNotRetryIOException(message);
  };

const noSecurity: Handler = refuse(
  'java.lang.UnsupportedOperationException: No AccessController coprocessor: security is off',
);
const noQuotas: Handler = refuse('java.lang.UnsupportedOperationException: quota support disabled');

/** Returns the methods whose response does not depend on the request. */
export function plainHandlers(master: Master): Handlers {
  const noReplication: Handler = () => {
    if (!master.cluster.switches.isOn('replicationPeerModification')) {
      throw new DoNotRetryIOException('Replication peer modification disabled');
    }
    throw new DoNotRetryIOException(
      'java.lang.UnsupportedOperationException: a single server has no replication',
    );
  };
  return {
    IsMasterRunning: () => boolMessage(1, true),
    Grant: noSecurity,
    Revoke: noSecurity,
    GetUserPermissions: nothing,
    HasUserPermissions: noSecurity,
    SetQuota: noQuotas,
    GetQuotaStates: nothing,
    GetSpaceQuotaRegionSizes: nothing,
    AddReplicationPeer: noReplication,
    RemoveReplicationPeer: noReplication,
    EnableReplicationPeer: noReplication,
    DisableReplicationPeer: noReplication,
    UpdateReplicationPeerConfig: noReplication,
    TransitReplicationPeerSyncReplicationState: noReplication,
    IsReplicationPeerEnabled: noReplication,
    GetReplicationPeerModificationProcedures: nothing,
    ListReplicationPeers: nothing,
    ListDecommissionedRegionServers: nothing,
    DecommissionRegionServers: nothing,
    RecommissionRegionServer: nothing,
    ClearDeadServers: nothing,
    GetLogEntries: noLogEntries,
    FlushMasterStore: nothing,
    Shutdown: refuse('the server is stopped where it was started'),
    StopMaster: refuse('the server is stopped where it was started'),
  };
}

export function featureHandlers(master: Master): AdminHandlers {
  const { procedures } = master;
  return {
    getSecurityCapabilities: () => ({ values: [SIMPLE_AUTHENTICATION] }),
    GetReplicationPeerConfig: ({ value: id = '' }) => {
      throw new RemoteException('ReplicationPeerNotFoundException', id);
    },
    ExecMasterService: ({ call }) => {
      throw new RemoteException(
        'UnknownProtocolException',
        `No registered Master Coprocessor Endpoint found for ${call?.service ?? ''}`,
      );
    },
    rollAllWALWriters: (request, call) =>
      master.procedure({ request, call, kind: 'LogRollProcedure' }, async () => {
        // As for RollWALWriter, nothing is rolled: the WAL's files are not for clients to read.
        // LastHighestWalFilenum maps each server to a file's number, which in HBase is a time.
        const server = serverNameText(master.cluster.serverName(call.peer));
        const entry = new MessageWriter().text(1, server).int(2, master.engine.env.clock.nowMs());
        return new MessageWriter().bytes(1, entry.finish()).finish();
      }),
    getProcedureResult: ({ procId }) => procedures.result(Number(procId ?? 0)),
    AbortProcedure: () => ({ value: false }),
    GetProcedures: () => ({ procedures: procedures.list() }),
    ExecProcedure: async ({ job }) => {
      await execute(master, job);
      return { value: EXPECTED_TIMEOUT_MS };
    },
    ExecProcedureWithRet: async ({ job }) => {
      await execute(master, job);
      return {};
    },
    IsProcedureDone: ({ job }) => {
      const signature = job?.signature ?? '';
      if (signature === FLUSH_PROCEDURE || signature === SNAPSHOT_PROCEDURE) return { value: true };
      throw unknownProcedure(signature);
    },
  };
}

/** Runs a flush or snapshot procedure to its end. Throws DoNotRetryIOException for any other. */
async function execute({ engine }: Master, job: Decoded<'Job'> | undefined): Promise<void> {
  const { signature = '', instance = '', settings = [] } = job ?? {};
  if (signature === FLUSH_PROCEDURE) {
    if (isSystemTable(instance)) return;
    await engine.track(() => engine.background.flushTable(engine.catalog.enabled(instance)));
    return;
  }
  if (signature !== SNAPSHOT_PROCEDURE) throw unknownProcedure(signature);
  const table = settings.find(({ name }) => name === 'table')?.value ?? '';
  await engine.track(() => engine.snapshots.create(instance, table));
}

function unknownProcedure(signature: string): DoNotRetryIOException {
  return new DoNotRetryIOException(`The procedure is not registered: ${signature}`);
}
