/**
 * The JSON that the routes behind the web console return. The console imports these types, so this
 * file imports nothing. TSOs and cell timestamps are decimal text; other times are Unix ms.
 */

export interface CellJson {
  readonly family: string;
  readonly qualifier: string;
  readonly ts: string;
  /** The commit; "0" once a compaction has dropped it. */
  readonly tso: string;
  readonly value: string;
  /** Bytes of the whole value. Present only if `value` was cut to `max_value_bytes`. */
  readonly size?: number;
  /** With `typed`: a MessagePack field as JSON, if that loses nothing. It is cut if `value` is. */
  readonly json?: string;
}

export interface RowJson {
  readonly row: string;
  readonly cells: readonly CellJson[];
  /** Cells that `max_cells` left out. Absent if there are none. */
  readonly more_cells?: number;
  /** With `typed`: the deadline of a whole row's record, as its deadline cell would have it. */
  readonly deadline?: string;
}

export interface RowsJson {
  readonly rows: readonly RowJson[];
  /** The `after` of the next page. Absent on the last page. */
  readonly next_after?: string;
  /**
   * The request's `as_of` as a TSO or an ISO time, with which later pages read the same state.
   * Absent for `now`, which is the default.
   */
  readonly as_of?: string;
  readonly elapsed_ms: number;
}

export interface SettingsJson {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly configuration: Readonly<Record<string, string>>;
}

export interface TableJson extends SettingsJson {
  readonly enabled: boolean;
  readonly families: readonly SettingsJson[];
  /** The defaults of MessagePack fields as JSON, by canonical name. */
  readonly packed_defaults: Readonly<Record<string, string | null>>;
}

export interface RegionJson {
  readonly encoded_name: string;
  readonly start_key: string;
  readonly end_key: string;
  readonly store_files: number;
  readonly store_file_bytes: number;
  readonly store_file_cells: number;
  readonly history_bytes: number;
  readonly memstore_cells: number;
  readonly memstore_heap_bytes: number;
  readonly read_requests: number;
  readonly write_requests: number;
}

export interface FileJson {
  readonly region: string;
  readonly family: string;
  readonly path: string;
  readonly kind: string;
  readonly size_bytes: number;
  readonly cells: number;
  readonly level: number;
  readonly first_row: string | null;
  readonly last_row: string | null;
  readonly min_timestamp: string;
  readonly max_timestamp: string;
  readonly min_commit_tso: string;
  readonly max_commit_tso: string;
  readonly drop_tso: string | null;
}

/** The span in which a table can be read as of an earlier time. */
export interface HistoryJson {
  readonly created_tso: string;
  readonly oldest_readable_tso: string;
  readonly now_ms: number;
}

interface SlowRequestJson {
  readonly protocol: string;
  readonly operation: string;
  readonly table: string | null;
  readonly client: string;
  readonly duration_ms: number;
  readonly finished_at: number;
}

export interface StatusJson {
  /** `name` is null on a server without users. */
  readonly caller: { readonly name: string | null; readonly admin: boolean };
  readonly now_ms: number;
  /** The fragment of the view on which the console opens, if the server names one. */
  readonly console_view?: string;
  /** Empty while the store is healthy. */
  readonly problems: readonly string[];
  readonly writable: boolean;
  readonly data: string | null;
  readonly durability: string;
  readonly read_point: string;
  readonly durable_point: string;
  readonly tables: number;
  readonly regions: number;
  readonly log_bytes: number;
  readonly history_bytes: number;
  readonly disk: readonly {
    readonly kind: string;
    readonly bytes: number;
    readonly held_by: readonly string[];
    readonly freed_ms: number | null;
  }[];
  /** Null on a server that takes no backups by itself. */
  readonly backup: {
    readonly to: string;
    readonly every_ms: number;
    readonly keep_ms: number;
    readonly restorable_tso: string | null;
    readonly restorable_until_ms: number | null;
    readonly lag_ms: number;
    readonly checked_ms: number | null;
    readonly warnings: readonly string[];
  } | null;
  readonly memory: {
    readonly memstore_bytes: number;
    readonly memstore_limit_bytes: number;
    readonly block_cache_bytes: number;
    readonly block_cache_limit_bytes: number;
    readonly resident_bytes: number;
  };
  readonly transactions: { readonly open: number; readonly prepared: number };
  readonly counters: Readonly<Record<string, number>>;
  readonly requests: {
    readonly rpc: number;
    readonly http: number;
    readonly latency_bounds_ms: readonly number[];
    /** One count for each bound, and one for the requests above the last. Not cumulative. */
    readonly latency_counts: readonly number[];
    readonly slow_ms: number;
    readonly slow: readonly SlowRequestJson[];
  };
}
