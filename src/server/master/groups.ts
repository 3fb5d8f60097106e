/**
 * MasterService's methods on region server groups, which HBase 3 has built in. They respond as it
 * does with the feature turned off: the group `default` has every server and table, and no other
 * can be made. HBase: DisabledRSGroupInfoManager.
 */
import { DoNotRetryIOException } from '../../base/model/index.ts';
import type { Encodable } from '../../protocol/hbase/admin/schema.ts';
import { decodeTableName, encodeServerName, encodeTableName } from '../../protocol/hbase/index.ts';
import { nothing } from '../meta/handlers.ts';
import type { Handler, Handlers } from '../meta/handlers.ts';
import type { RpcCall } from '../rpc/service.ts';
import type { Master } from './master.ts';
import { nested } from './service.ts';
import type { AdminHandlers } from './service.ts';
import { schemasOf } from './tables.ts';

const DEFAULT_GROUP = 'default';

const disabled: Handler = () => {
  throw new DoNotRetryIOException('RSGroup is disabled');
};

/** The methods whose response does not depend on the request. */
export const PLAIN_GROUP_HANDLERS: Handlers = {
  AddRSGroup: disabled,
  RemoveRSGroup: disabled,
  MoveServers: disabled,
  BalanceRSGroup: disabled,
  UpdateRSGroupConfig: disabled,
  RemoveServers: nothing,
  RenameRSGroup: nothing,
  GetConfiguredNamespacesAndTablesInRSGroup: nothing,
};

export function groupHandlers(master: Master): AdminHandlers {
  const { cluster } = master;
  const tables = (): string[] => schemasOf(master).map(({ name }) => name);
  const group = ({ peer }: RpcCall): Encodable<'Group'> => ({
    name: DEFAULT_GROUP,
    servers: [encodeServerName(cluster.serverName(peer))],
  });
  return {
    ListRSGroupInfos: (_request, call) => ({
      groups: [{ ...group(call), tables: tables().map(encodeTableName) }],
    }),
    ListTablesInRSGroup: ({ value }) => ({
      names: value === DEFAULT_GROUP ? tables().map(encodeTableName) : [],
    }),
    GetRSGroupInfo: ({ value }, call) => ({ group: value === DEFAULT_GROUP ? group(call) : null }),
    GetRSGroupInfoOfTable: ({ value }, call) => ({
      group: tables().includes(decodeTableName(nested(value))) ? group(call) : null,
    }),
    GetRSGroupInfoOfServer: ({ server }, call) => {
      const { host, port } = cluster.serverName(call.peer);
      return { group: server?.host === host && server.port === port ? group(call) : null };
    },
  };
}
