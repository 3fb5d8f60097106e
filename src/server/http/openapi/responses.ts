/** JSON Schemas of the response bodies. */
import type { Schema } from './parameters.ts';

const text = { type: 'string' };
const number = { type: 'number' };
const flag = { type: 'boolean' };
const anyObject = { type: 'object' };
const textOrNull = { type: ['string', 'null'] };
const numberOrNull = { type: ['number', 'null'] };
const decimal = { type: 'string', pattern: '^\\d+$' };

type Members = Readonly<Record<string, Schema>>;

export const schemaRef = (name: string): Schema => ({ $ref: `#/components/schemas/${name}` });
const list = (items: Schema): Schema => ({ type: 'array', items });
/** Returns members of one type from their names, separated by spaces. */
const all = (schema: Schema, names: string): Members =>
  Object.fromEntries(names.split(' ').map((name) => [name, schema]));
const object = (required: Members, optional: Members = {}): Schema => ({
  type: 'object',
  required: Object.keys(required),
  properties: { ...required, ...optional },
});
const ok = (required: Members, optional: Members = {}): Schema =>
  object({ status: { const: 'OK' }, ...required }, optional);

/** Returns the schemas by name. */
export function responseSchemas(): Members {
  return { ...serverSchemas(), ...tableSchemas(), ...transactionSchemas() };
}

function serverSchemas(): Members {
  const memory = 'memstore_bytes memstore_limit_bytes block_cache_bytes block_cache_limit_bytes';
  const slow = object({
    ...all(text, 'protocol operation client'),
    table: textOrNull,
    ...all(number, 'duration_ms finished_at'),
  });
  const pin = { pin: decimal, owner: text, expires_at: number };
  return {
    Ok: ok({}),
    Pin: ok({ ...pin, server_id: text }),
    Pins: ok({ pins: list(object(pin)) }),
    Object: anyObject,
    Error: object(all(text, 'error message'), { status: { const: 'FAILED' }, retryable: flag }),
    Health: object(
      {
        status: { enum: ['ok', 'degraded', 'read-only'] },
        ...all(textOrNull, 'reason data'),
        durability: text,
        tables: number,
        readPoint: decimal,
        protocol: number,
        release: text,
      },
      {
        serverId: text,
        problems: { type: 'array', items: text },
        backup: object({
          to: text,
          ...all(number, 'everyMs keepMs lagMs'),
          restorableTso: textOrNull,
          ...all(numberOrNull, 'restorableUntilMs checkedMs'),
          warnings: list(text),
        }),
      },
    ),
    Address: object({ address: textOrNull }),
    Settings: ok({ knobs: list(object({ name: text, value: {} })) }),
    Oracle: object({ code: number, msg: text, data: { type: ['object', 'string'] } }),
    Status: ok({
      caller: object({ name: textOrNull, admin: flag }),
      problems: list(text),
      writable: flag,
      data: textOrNull,
      durability: text,
      ...all(decimal, 'read_point durable_point'),
      ...all(number, 'now_ms tables regions log_bytes history_bytes'),
      backup: {
        ...object({
          to: text,
          ...all(number, 'every_ms keep_ms lag_ms'),
          restorable_tso: textOrNull,
          ...all(numberOrNull, 'restorable_until_ms checked_ms'),
          warnings: list(text),
        }),
        type: ['object', 'null'],
      },
      memory: object(all(number, `${memory} resident_bytes`)),
      transactions: object(all(number, 'open prepared')),
      counters: { type: 'object', additionalProperties: number },
      requests: object({
        ...all(number, 'rpc http slow_ms'),
        ...all(list(number), 'latency_bounds_ms latency_counts'),
        slow: list(slow),
      }),
    }),
  };
}

function tableSchemas(): Members {
  const cell = object(
    { ...all(text, 'family qualifier value'), ...all(decimal, 'ts tso') },
    { size: number, json: text },
  );
  const row = { row: text, cells: list(cell) };
  const more = { more_cells: number, deadline: text };
  const table = { name: text, enabled: flag };
  const settings = all(anyObject, 'attributes configuration');
  const region = object({
    ...all(text, 'encoded_name start_key end_key'),
    ...all(number, 'store_files store_file_bytes store_file_cells history_bytes'),
    ...all(number, 'memstore_cells memstore_heap_bytes read_requests write_requests'),
  });
  const file = object({
    ...all(text, 'region family path kind'),
    ...all(number, 'size_bytes cells level'),
    ...all(textOrNull, 'first_row last_row drop_tso'),
    ...all(decimal, 'min_timestamp max_timestamp min_commit_tso max_commit_tso'),
  });
  return {
    Tables: ok({ tables: list(object({ ...table, families: list(text), regions: number })) }),
    Table: ok({
      ...table,
      ...settings,
      packed_defaults: anyObject,
      families: list(object({ name: text, ...settings })),
      start_keys: list({ ...text, contentEncoding: 'base64' }),
    }),
    Regions: ok({ regions: list(region) }),
    Files: ok({ files: list(file) }),
    History: ok({ ...all(decimal, 'created_tso oldest_readable_tso'), now_ms: number }),
    Row: ok(row, more),
    Rows: ok({ rows: list(object(row, more)), elapsed_ms: number }, all(text, 'next_after as_of')),
    Explanation: ok({ explanation: object({ regions: list(anyObject), totals: anyObject }) }),
    Commit: ok({ tso: decimal }, { hidden: list(text) }),
  };
}

function transactionSchemas(): Members {
  const transaction = {
    ...all(decimal, 'txn_id tso start_tso'),
    ...all(text, 'namespace label reason digest isolation timestamps producer job'),
    tables: list(text),
    state: { enum: ['OPEN', 'PREPARED', 'COMMITTED', 'ABORTED'] },
    ...all(number, 'rows cells bytes epoch created_at prepared_at finished_at expires_at'),
  };
  const xid = object({ format: number, ...all(text, 'gtrid bqual') });
  return {
    Transaction: ok(
      {},
      { ...transaction, ...all(flag, 'already empty not_found'), items: list(anyObject) },
    ),
    Transactions: ok({ transactions: list(object({}, transaction)) }, { next_after: decimal }),
    Cells: ok({ cells: list(object({ ...all(text, 'family qualifier value'), ts: decimal })) }),
    Fence: ok({ epoch: number, aborted: list(text) }),
    Run: ok(
      {},
      { ...all(text, 'run producer'), epoch: number, since: decimal, aborted: list(text) },
    ),
    Load: ok({ ...all(number, 'seq rows cells bytes'), duplicate: flag }),
    Xa: ok({ xa: text }, { xids: list(xid), next_after: decimal, heuristic: flag }),
  };
}
