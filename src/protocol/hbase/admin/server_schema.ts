/** The part of `schema.ts` that region servers serve: AdminService and the registry. */

/** The field in which a Cellar server announces its own service. On the wire: it never changes. */
export const EXTENSION_FIELD = 7001;

export const SERVER_MESSAGES = {
  Texts: { values: [1, 'string[]'] },

  GetRegion: { region: [1, 'bytes'], withCompaction: [2, 'bool'], withSplitRow: [3, 'bool'] },
  RegionState: {
    info: [1, 'bytes'],
    compaction: [2, 'int32'],
    splittable: [4, 'bool'],
    mergeable: [5, 'bool'],
    splitRow: [6, 'bytes'],
  },
  GetStoreFile: { region: [1, 'bytes'], families: [2, 'string[]'] },
  FlushRegion: { region: [1, 'bytes'], family: [4, 'string'] },
  Flushed: { lastFlushMs: [1, 'uint64'], flushed: [2, 'bool'], wroteMarker: [3, 'bool'] },
  CompactRegion: { region: [1, 'bytes'], major: [2, 'bool'], family: [3, 'string'] },
  Evictions: { evictedBlocks: [1, 'int64'], evictedBytes: [2, 'int64'], maxBytes: [3, 'int64'] },
  WithEvictions: { stats: [1, 'Evictions'] },
  ServerInfo: { server: [1, 'bytes'], webPort: [2, 'uint32'] },
  WithServerInfo: { info: [1, 'ServerInfo'] },

  Uuid: { least: [1, 'uint64'], most: [2, 'uint64'] },
  WalKey: {
    region: [1, 'string'],
    table: [2, 'string'],
    sequence: [3, 'uint64'],
    writeMs: [4, 'uint64'],
    clusterIds: [8, 'Uuid[]'],
  },
  WalEntry: { key: [1, 'WalKey'], keyValues: [2, 'bytes[]'], cellCount: [3, 'int32'] },
  WalEntries: { entries: [1, 'WalEntry[]'] },

  Master: { server: [1, 'bytes'], isActive: [2, 'bool'] },
  Masters: { masters: [1, 'Master[]'] },
  Location: { region: [1, 'bytes'], server: [2, 'bytes'], seqNum: [3, 'int64'] },
  Locations: { locations: [1, 'Location[]'], extension: [EXTENSION_FIELD as number, 'uint32'] },
} as const;

export const SERVER_METHODS = {
  GetRegionInfo: ['GetRegion', 'RegionState'],
  GetStoreFile: ['GetStoreFile', 'Texts'],
  FlushRegion: ['FlushRegion', 'Flushed'],
  CompactRegion: ['CompactRegion', 'Empty'],
  CompactionSwitch: ['Flag', 'Flag'],
  ClearRegionBlockCache: ['Empty', 'WithEvictions'],
  GetOnlineRegion: ['Empty', 'Names'],
  GetServerInfo: ['Empty', 'WithServerInfo'],
  GetRegionLoad: ['Nested', 'Names'],
  ReplicateWALEntry: ['WalEntries', 'Empty'],

  GetClusterId: ['Empty', 'Text'],
  GetActiveMaster: ['Empty', 'Nested'],
  GetMasters: ['Empty', 'Masters'],
  GetMetaRegionLocations: ['Empty', 'Locations'],
  GetBootstrapNodes: ['Empty', 'Names'],
  GetAllBootstrapNodes: ['Empty', 'Names'],
} as const;
