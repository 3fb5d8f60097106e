/**
 * The administrative messages, for the client and the server. Field numbers are those of HBase's
 * Master.proto, Admin.proto, Registry.proto, LockService.proto, Snapshot.proto, Replication.proto,
 * WAL.proto, Procedure.proto, ClusterStatus.proto, RSGroupAdmin.proto and ErrorHandling.proto;
 * messages of one shape share a name.
 *
 * Table names, descriptors and regions are declared as bytes, which is the same on the wire.
 * `messages.ts` converts them, because hbase:meta, znodes and files also hold them.
 */
import { SERVER_MESSAGES, SERVER_METHODS } from './server_schema.ts';

/** Each field's number and type. `[]` marks a repeated field; an enum is an int32. */
const MASTER_MESSAGES = {
  Empty: {},
  Flag: { value: [1, 'bool'] },
  Flags: { values: [1, 'bool[]'] },
  Kind: { value: [1, 'int32'] },
  Kinds: { values: [1, 'int32[]'] },
  Long: { value: [1, 'int64'] },
  Longs: { values: [1, 'int64[]'] },
  Text: { value: [1, 'string'] },
  Nested: { value: [1, 'bytes'] },
  Named: { name: [1, 'bytes'], nonceGroup: [2, 'uint64'], nonce: [3, 'uint64'] },
  Nonced: { nonceGroup: [1, 'uint64'], nonce: [2, 'uint64'] },
  Names: { names: [1, 'bytes[]'] },

  CreateNamespace: { descriptor: [1, 'bytes'], nonceGroup: [2, 'uint64'], nonce: [3, 'uint64'] },
  CreateTable: {
    schema: [1, 'bytes'],
    splitKeys: [2, 'bytes[]'],
    nonceGroup: [3, 'uint64'],
    nonce: [4, 'uint64'],
  },
  ModifyTable: {
    name: [1, 'bytes'],
    schema: [2, 'bytes'],
    nonceGroup: [3, 'uint64'],
    nonce: [4, 'uint64'],
  },
  TruncateTable: {
    name: [1, 'bytes'],
    preserveSplits: [2, 'bool'],
    nonceGroup: [3, 'uint64'],
    nonce: [4, 'uint64'],
  },
  FlushTable: {
    name: [1, 'bytes'],
    families: [2, 'bytes[]'],
    nonceGroup: [3, 'uint64'],
    nonce: [4, 'uint64'],
  },
  DeleteFamily: {
    name: [1, 'bytes'],
    family: [2, 'string'],
    nonceGroup: [3, 'uint64'],
    nonce: [4, 'uint64'],
  },
  TableTracker: {
    name: [1, 'bytes'],
    tracker: [2, 'string'],
    nonceGroup: [3, 'uint64'],
    nonce: [4, 'uint64'],
  },
  FamilyTracker: {
    name: [1, 'bytes'],
    family: [2, 'string'],
    tracker: [3, 'string'],
    nonceGroup: [4, 'uint64'],
    nonce: [5, 'uint64'],
  },
  GetDescriptors: {
    names: [1, 'bytes[]'],
    regex: [2, 'string'],
    includeSystem: [3, 'bool'],
    namespace: [4, 'string'],
  },
  GetNames: { regex: [1, 'string'], includeSystem: [2, 'bool'], namespace: [3, 'string'] },
  Descriptors: { schemas: [1, 'bytes[]'] },
  AlterStatus: { pending: [1, 'uint32'], total: [2, 'uint32'] },

  SplitRegion: {
    region: [1, 'bytes'],
    row: [2, 'bytes'],
    nonceGroup: [3, 'uint64'],
    nonce: [4, 'uint64'],
  },
  MergeRegions: { regions: [1, 'bytes[]'], nonceGroup: [4, 'uint64'], nonce: [5, 'uint64'] },
  ReopenRegions: {
    name: [1, 'bytes'],
    regions: [2, 'bytes[]'],
    nonceGroup: [3, 'uint64'],
    nonce: [4, 'uint64'],
  },
  SetSwitch: { on: [1, 'bool'], synchronous: [2, 'bool'], kinds: [3, 'int32[]'] },
  Normalize: { names: [1, 'bytes[]'], regex: [2, 'string'], namespace: [3, 'string'] },
  Balanced: { ran: [1, 'bool'], movesCalculated: [2, 'uint32'], movesExecuted: [3, 'uint32'] },

  Snapshot: {
    name: [1, 'string'],
    table: [2, 'string'],
    createdMs: [3, 'int64'],
    type: [4, 'int32'],
    version: [5, 'int32'],
    owner: [6, 'string'],
    ttl: [8, 'int64'],
    maxFileSize: [9, 'int64'],
  },
  WithSnapshot: { snapshot: [1, 'Snapshot'], nonceGroup: [2, 'uint64'], nonce: [3, 'uint64'] },
  Snapshots: { snapshots: [1, 'Snapshot[]'] },
  SnapshotBegun: { expectedTimeoutMs: [1, 'int64'], procId: [2, 'int64'] },

  PeerTable: { name: [1, 'bytes'] },
  PeerConfig: { clusterKey: [1, 'string'], tables: [5, 'PeerTable[]'], replicateAll: [8, 'bool'] },
  AddPeer: { id: [1, 'string'], config: [2, 'PeerConfig'], state: [3, 'Kind'] },

  Group: { name: [1, 'string'], tables: [3, 'bytes[]'], servers: [4, 'bytes[]'] },
  WithGroup: { group: [1, 'Group'] },
  Groups: { groups: [1, 'Group[]'] },
  Address: { host: [1, 'string'], port: [2, 'uint32'] },
  WithAddress: { server: [2, 'Address'] },

  Procedure: { procId: [1, 'uint64'] },
  Cause: { className: [1, 'string'], message: [2, 'string'] },
  Failure: { source: [1, 'string'], cause: [2, 'Cause'] },
  ProcedureResult: {
    state: [1, 'int32'],
    submittedMs: [2, 'uint64'],
    updatedMs: [3, 'uint64'],
    result: [4, 'bytes'],
    failure: [5, 'Failure'],
  },
  ProcedureInfo: {
    className: [1, 'string'],
    procId: [3, 'uint64'],
    submittedMs: [4, 'uint64'],
    owner: [5, 'string'],
    state: [6, 'int32'],
    updatedMs: [8, 'uint64'],
  },
  Procedures: { procedures: [1, 'ProcedureInfo[]'] },
  Setting: { name: [1, 'string'], value: [2, 'string'] },
  Job: { signature: [1, 'string'], instance: [2, 'string'], settings: [4, 'Setting[]'] },
  WithJob: { job: [1, 'Job'] },
  EndpointCall: { service: [2, 'string'] },
  WithEndpointCall: { call: [2, 'EndpointCall'] },

  RequestLock: {
    type: [1, 'int32'],
    namespace: [2, 'string'],
    table: [3, 'bytes'],
    regions: [4, 'bytes[]'],
    nonceGroup: [6, 'uint64'],
    nonce: [7, 'uint64'],
  },
  Heartbeat: { procId: [1, 'uint64'], keepAlive: [2, 'bool'] },
  LockStatus: { status: [1, 'int32'], timeoutMs: [2, 'uint32'] },
  LockedResource: {
    type: [1, 'int32'],
    name: [2, 'string'],
    lockType: [3, 'int32'],
    owner: [4, 'ProcedureInfo'],
    sharedCount: [5, 'int32'],
    waiting: [6, 'ProcedureInfo[]'],
  },
  LockedResources: { resources: [1, 'LockedResource[]'] },

  SetTableState: { name: [1, 'bytes'], state: [2, 'Kind'] },
  RegionInState: { region: [1, 'bytes'], state: [2, 'int32'] },
  RegionsInStates: { states: [1, 'RegionInState[]'] },
  Transits: { regions: [1, 'bytes[]'], override: [2, 'bool'] },

  LiveServer: { server: [1, 'bytes'], load: [2, 'bytes'] },
  RegionCounts: {
    open: [1, 'uint32'],
    split: [2, 'uint32'],
    closed: [3, 'uint32'],
    inTransition: [4, 'uint32'],
    total: [5, 'uint32'],
  },
  TableCounts: { name: [1, 'bytes'], counts: [2, 'RegionCounts'] },
  ClusterStatus: {
    hbaseVersion: [1, 'Text'],
    liveServers: [2, 'LiveServer[]'],
    deadServers: [3, 'bytes[]'],
    clusterId: [5, 'Text'],
    master: [7, 'bytes'],
    balancerOn: [9, 'bool'],
    masterInfoPort: [10, 'int32'],
    serversName: [11, 'bytes[]'],
    tableToRegionsCount: [12, 'TableCounts[]'],
  },
  WithStatus: { status: [1, 'ClusterStatus'] },
} as const;

/** The request and the response of each method. */
const MASTER_METHODS = {
  CreateNamespace: ['CreateNamespace', 'Procedure'],
  ModifyNamespace: ['CreateNamespace', 'Procedure'],
  DeleteNamespace: ['Named', 'Procedure'],
  GetNamespaceDescriptor: ['Text', 'Nested'],
  ListNamespaceDescriptors: ['Empty', 'Descriptors'],
  ListNamespaces: ['Empty', 'Names'],

  CreateTable: ['CreateTable', 'Procedure'],
  ModifyTable: ['ModifyTable', 'Procedure'],
  EnableTable: ['Named', 'Procedure'],
  DisableTable: ['Named', 'Procedure'],
  truncateTable: ['TruncateTable', 'Procedure'],
  DeleteTable: ['Named', 'Procedure'],
  FlushTable: ['FlushTable', 'Procedure'],
  AddColumn: ['ModifyTable', 'Procedure'],
  ModifyColumn: ['ModifyTable', 'Procedure'],
  DeleteColumn: ['DeleteFamily', 'Procedure'],
  ModifyTableStoreFileTracker: ['TableTracker', 'Procedure'],
  ModifyColumnStoreFileTracker: ['FamilyTracker', 'Procedure'],
  GetSchemaAlterStatus: ['Named', 'AlterStatus'],
  GetTableNames: ['GetNames', 'Names'],
  GetTableDescriptors: ['GetDescriptors', 'Descriptors'],
  ListTableNamesByState: ['Flag', 'Names'],
  ListTableDescriptorsByState: ['Flag', 'Descriptors'],
  ListTableNamesByNamespace: ['Text', 'Names'],
  ListTableDescriptorsByNamespace: ['Text', 'Descriptors'],
  GetTableState: ['Named', 'Nested'],
  getLastMajorCompactionTimestamp: ['Named', 'Long'],

  SplitRegion: ['SplitRegion', 'Procedure'],
  MergeTableRegions: ['MergeRegions', 'Procedure'],
  TruncateRegion: ['Named', 'Procedure'],
  ReopenTableRegions: ['ReopenRegions', 'Procedure'],
  MoveRegion: ['Nested', 'Empty'],
  AssignRegion: ['Nested', 'Empty'],
  UnassignRegion: ['Nested', 'Empty'],
  OfflineRegion: ['Nested', 'Empty'],
  getLastMajorCompactionTimestampForRegion: ['Nested', 'Long'],

  IsSplitOrMergeEnabled: ['Kind', 'Flag'],
  SetSplitOrMergeEnabled: ['SetSwitch', 'Flags'],
  IsNormalizerEnabled: ['Empty', 'Flag'],
  SetNormalizerRunning: ['Flag', 'Flag'],
  Normalize: ['Normalize', 'Flag'],
  IsBalancerEnabled: ['Empty', 'Flag'],
  SetBalancerRunning: ['Flag', 'Flag'],
  Balance: ['Empty', 'Balanced'],
  IsCatalogJanitorEnabled: ['Empty', 'Flag'],
  EnableCatalogJanitor: ['Flag', 'Flag'],
  RunCatalogScan: ['Empty', 'Kind'],
  IsCleanerChoreEnabled: ['Empty', 'Flag'],
  SetCleanerChoreRunning: ['Flag', 'Flag'],
  RunCleanerChore: ['Empty', 'Flag'],
  IsSnapshotCleanupEnabled: ['Empty', 'Flag'],
  SwitchSnapshotCleanup: ['Flag', 'Flag'],
  IsRpcThrottleEnabled: ['Empty', 'Flag'],
  SwitchRpcThrottle: ['Flag', 'Flag'],
  SwitchExceedThrottleQuota: ['Flag', 'Flag'],
  IsReplicationPeerModificationEnabled: ['Empty', 'Flag'],
  ReplicationPeerModificationSwitch: ['Flag', 'Flag'],
  IsMasterInMaintenanceMode: ['Empty', 'Flag'],

  Snapshot: ['WithSnapshot', 'SnapshotBegun'],
  IsSnapshotDone: ['WithSnapshot', 'Flag'],
  GetCompletedSnapshots: ['Empty', 'Snapshots'],
  DeleteSnapshot: ['WithSnapshot', 'Empty'],
  RestoreSnapshot: ['WithSnapshot', 'Procedure'],

  AddReplicationPeer: ['AddPeer', 'Procedure'],
  EnableReplicationPeer: ['Named', 'Procedure'],
  RemoveReplicationPeer: ['Named', 'Procedure'],
  ListReplicationPeers: ['Named', 'Names'],
  GetReplicationPeerConfig: ['Text', 'Empty'],

  ListRSGroupInfos: ['Empty', 'Groups'],
  ListTablesInRSGroup: ['Text', 'Names'],
  GetRSGroupInfo: ['Text', 'WithGroup'],
  GetRSGroupInfoOfTable: ['Nested', 'WithGroup'],
  GetRSGroupInfoOfServer: ['WithAddress', 'WithGroup'],

  rollAllWALWriters: ['Nonced', 'Procedure'],
  getProcedureResult: ['Procedure', 'ProcedureResult'],
  AbortProcedure: ['Empty', 'Flag'],
  GetProcedures: ['Empty', 'Procedures'],
  ExecProcedure: ['WithJob', 'Long'],
  ExecProcedureWithRet: ['WithJob', 'Empty'],
  IsProcedureDone: ['WithJob', 'Flag'],
  ExecMasterService: ['WithEndpointCall', 'Empty'],
  getSecurityCapabilities: ['Empty', 'Kinds'],
  GetClusterStatus: ['Kinds', 'WithStatus'],

  GetLocks: ['Empty', 'LockedResources'],
  RequestLock: ['RequestLock', 'Procedure'],
  LockHeartbeat: ['Heartbeat', 'LockStatus'],

  SetTableStateInMeta: ['SetTableState', 'Nested'],
  SetRegionStateInMeta: ['RegionsInStates', 'RegionsInStates'],
  Assigns: ['Transits', 'Longs'],
  Unassigns: ['Transits', 'Longs'],
  BypassProcedure: ['Longs', 'Flags'],
  ScheduleServerCrashProcedure: ['Names', 'Longs'],
  RunHbckChore: ['Empty', 'Flag'],
} as const;

type Messages = typeof MASTER_MESSAGES & typeof SERVER_MESSAGES;
export const MESSAGES: Messages = { ...MASTER_MESSAGES, ...SERVER_MESSAGES };
export const METHODS: typeof MASTER_METHODS & typeof SERVER_METHODS = {
  ...MASTER_METHODS,
  ...SERVER_METHODS,
};

export type MessageName = keyof Messages;
type TypeOf<N extends MessageName, F extends keyof Messages[N]> = Messages[N][F] extends readonly [
  number,
  infer T,
]
  ? T
  : never;

/** 64-bit numbers are decoded as decimal strings. */
interface Scalars {
  bool: boolean;
  int32: number;
  uint32: number;
  int64: string;
  uint64: string;
  string: string;
  bytes: Uint8Array;
}

type DecodedValue<T> = T extends `${infer Item}[]`
  ? DecodedValue<Item>[]
  : T extends keyof Scalars
    ? Scalars[T]
    : T extends MessageName
      ? Decoded<T>
      : never;

type EncodableValue<T> = T extends `${infer Item}[]`
  ? readonly EncodableValue<Item>[]
  : T extends 'int64' | 'uint64'
    ? string | number
    : T extends keyof Scalars
      ? Scalars[T]
      : T extends MessageName
        ? Encodable<T>
        : never;

/** A message as it is read: an absent field is undefined, or empty if it is repeated. */
export type Decoded<N extends MessageName> = {
  readonly [F in keyof Messages[N]]:
    | DecodedValue<TypeOf<N, F>>
    | (TypeOf<N, F> extends `${string}[]` ? never : undefined);
};

/** A message to write: null and undefined leave a field out. */
export type Encodable<N extends MessageName> = {
  readonly [F in keyof Messages[N]]?: EncodableValue<TypeOf<N, F>> | null | undefined;
};

export type AdminMethod = keyof typeof METHODS;
export type RequestName<M extends AdminMethod> = (typeof METHODS)[M][0];
export type ResponseName<M extends AdminMethod> = (typeof METHODS)[M][1];
/** As the client writes it. */
export type AdminRequest<M extends AdminMethod> = Encodable<RequestName<M>>;
/** As the client reads it. */
export type AdminResponse<M extends AdminMethod> = Decoded<ResponseName<M>>;
