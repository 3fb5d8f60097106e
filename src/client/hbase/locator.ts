/**
 * The region cache, filled from hbase:meta. A lookup scans meta in reverse from the row, which also
 * caches the regions just before it. A table has one lookup in flight, and others wait for it.
 */
import { NO_BYTES, ROW_LENGTH_MAX, compareBytes } from '../../base/cell/index.ts';
import {
  TableNotEnabledException,
  TableNotFoundException,
  normalizeRead,
  normalizeScan,
  shownPrefix,
} from '../../base/model/index.ts';
import type { PortableRegion, Result } from '../../base/model/index.ts';
import {
  encodeGetOptions,
  encodeScanOptions,
  readRowResponse,
  readScanResponse,
  writeGet,
  writeScan,
} from '../../protocol/hbase/client/index.ts';
import type { RpcRequest, ScanBounds } from '../../protocol/hbase/client/index.ts';
import {
  Fields,
  ProtoWriter,
  decodeRegionInfo,
  encodeRegionSpecifier,
} from '../../protocol/hbase/index.ts';
import { RemoteException } from '../errors.ts';
import { addressOf } from '../options.ts';
import type { Address } from '../options.ts';
import { Unanswered } from '../rpc/channel.ts';
import type { Decode } from '../rpc/channel.ts';
import { Operation, codeOf, isStaleLocation, requestOf } from '../rpc/session.ts';
import type { Session } from '../rpc/session.ts';
import type { Registry } from './registry.ts';

export const META_TABLE = 'hbase:meta';
export const CLIENT_SERVICE = 'ClientService';
/** HBase: HConstants.SYSTEMTABLE_QOS. */
const META_PRIORITY = 200;
const LOOKUP_ROWS = 10;
const LIST_ROWS = 1000;
const MAGIC_SIZE = 4;
const AFTER_EVERY_ID = '99999999999999';

export interface Region extends PortableRegion {
  /** The RegionInfo and RegionSpecifier messages. */
  readonly info: Uint8Array;
  readonly specifier: Uint8Array;
  /** Null while the region is not assigned. */
  readonly address: Address | null;
}

export interface Location extends Region {
  readonly address: Address;
}

/** In the order of TableState.State. */
const TABLE_STATES = ['ENABLED', 'DISABLED', 'DISABLING', 'ENABLING'] as const;
export type TableState = (typeof TABLE_STATES)[number];

/** Returns whether the region holds `row` or, with `before`, the rows just before it. */
export function holds(region: PortableRegion, row: Uint8Array, before: boolean = false): boolean {
  const { startKey, endKey } = region;
  if (before && row.length === 0) return endKey.length === 0;
  const least = before ? 1 : 0;
  return (
    compareBytes(row, startKey) >= least &&
    (endKey.length === 0 || compareBytes(row, endKey) < least)
  );
}

export class Locator {
  readonly #session: Session;
  readonly #registry: Registry;
  /** The locations of each table, in row order and without overlaps. */
  readonly #tables = new Map<string, Location[]>();
  readonly #lookups = new Map<string, Promise<void>>();

  constructor(session: Session, registry: Registry, meta: Address) {
    this.#session = session;
    this.#registry = registry;
    this.#insert(metaLocation(meta));
  }

  /** Returns the cached location of a row, or null. `before` is as for `holds`. */
  cached(table: string, row: Uint8Array, before: boolean = false): Location | null {
    const locations = this.#tables.get(table);
    if (locations === undefined) return null;
    let low = before && row.length === 0 ? locations.length : 0;
    for (let high = locations.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (compareBytes(locations[middle]!.startKey, row) < (before ? 0 : 1)) low = middle + 1;
      else high = middle;
    }
    return low > 0 && holds(locations[low - 1]!, row, before) ? locations[low - 1]! : null;
  }

  /** Returns the location of a row. Throws TableNotFoundException, TableNotEnabledException. */
  locate(
    op: Operation,
    table: string,
    row: Uint8Array,
    before: boolean = false,
  ): Promise<Location> {
    return op.retrying(() => this.#locateOnce(op, table, row, before));
  }

  async #locateOnce(
    op: Operation,
    table: string,
    row: Uint8Array,
    before: boolean,
  ): Promise<Location> {
    for (;;) {
      const known = this.cached(table, row, before);
      if (known !== null) return known;
      const running = this.#lookups.get(table);
      // Another row's lookup may fail for a reason of its own.
      if (running !== undefined) await op.within(running.catch(() => undefined));
      else {
        const lookup = this.#lookUp(table, row, before).finally(() => this.#lookups.delete(table));
        this.#lookups.set(table, lookup);
        await op.within(lookup);
      }
    }
  }

  /** Caches the row's location or throws. It is shared, so no caller's limits apply to it. */
  async #lookUp(table: string, row: Uint8Array, before: boolean): Promise<void> {
    if (table === META_TABLE)
      return this.#insert(metaLocation((await this.#registry.meta()).address));
    const { settings } = this.#session;
    const limits = {
      timeoutMs: settings.callTimeoutMs + settings.connectTimeoutMs,
      signal: undefined,
    };
    const op = new Operation(this.#session, `lookup in ${META_TABLE}`, limits);
    const bounds = { from: firstRow(table), to: searchRow(table, row, before), reversed: true };
    const { results } = await this.#scanMeta(op, bounds, LOOKUP_ROWS);
    // The nearest row goes last, so that it evicts what it overlaps.
    for (const region of results.flatMap(regionsOf).reverse()) {
      if (region.address !== null) this.#insert(region as Location);
    }
    if (this.cached(table, row, before) !== null) return;
    await this.#requireEnabled(op, table);
    const text = `no region of table '${table}' serves row ${shownPrefix(this.#session.keyedOf(table), row)}`;
    throw new RemoteException('RegionOfflineException', text, true);
  }

  /**
   * Updates the cache after a call to `location` failed. Throws TableNotFoundException or
   * TableNotEnabledException if that is why.
   */
  async failed(op: Operation, location: Location, failure: unknown): Promise<void> {
    const moved = this.#evict(location, failure);
    const { table } = location;
    if (moved || table === META_TABLE || codeOf(failure) !== 'NotServingRegionException') return;
    await op.retrying(() => this.#requireEnabled(op, table));
  }

  /** Returns true if the failure named the region's new server. */
  #evict(location: Location, failure: unknown): boolean {
    if (!isStaleLocation(failure)) return false;
    // A location that is no longer cached was replaced by a newer one.
    const locations = this.#tables.get(location.table) ?? [];
    const index = locations.indexOf(location);
    const target = /hostname=(\S+) port=(\d+)/.exec((failure as Error).message);
    const isMoved = codeOf(failure) === 'RegionMovedException' && target !== null;
    if (index < 0) return isMoved;
    if (isMoved)
      locations[index] = { ...location, address: addressOf(target[1]!, Number(target[2])) };
    else if (!(failure instanceof Unanswered)) locations.splice(index, 1);
    else {
      for (const [table, all] of this.#tables) {
        this.#tables.set(
          table,
          all.filter(({ address }) => address.key !== location.address.key),
        );
      }
    }
    return isMoved;
  }

  /** Drops the locations of a table whose regions have changed. */
  forget(table: string): void {
    this.#tables.delete(table);
  }

  #insert(location: Location): void {
    const isBefore = (a: Location, b: Location): boolean =>
      a.endKey.length > 0 && compareBytes(a.endKey, b.startKey) <= 0;
    const known = this.#tables.get(location.table) ?? [];
    this.#registry.learn(location.address);
    this.#tables.set(location.table, [
      ...known.filter((other) => isBefore(other, location)),
      location,
      ...known.filter((other) => isBefore(location, other)),
    ]);
  }

  /** Returns the state of a table, or null if it does not exist. */
  state(op: Operation, table: string): Promise<TableState | null> {
    return op.retrying(() => this.readState(op, table));
  }

  /** As `state`, in one attempt. */
  async readState(op: Operation, table: string): Promise<TableState | null> {
    const options = encodeGetOptions(normalizeRead({ columns: ['table:state'] }), null, false);
    const writer = metaRequest();
    writeGet(writer, 2, Buffer.from(table), options);
    const request = requestOf('Get', writer.take(), META_PRIORITY);
    const { result } = await this.#callMeta(op, request, readRowResponse);
    const state = result?.value('table:state') ?? null;
    if (state === null) return table === META_TABLE ? 'ENABLED' : null;
    return TABLE_STATES[new Fields(state).int(1, 0)] ?? 'ENABLED';
  }

  async #requireEnabled(op: Operation, table: string): Promise<void> {
    const state = await this.readState(op, table);
    if (state === null) throw tableNotFound(table);
    if (state === 'DISABLED' || state === 'DISABLING') {
      throw new TableNotEnabledException(`${table} is disabled`);
    }
  }

  /**
   * Returns the regions of a table, or of all users' tables, in row order. Throws
   * TableNotFoundException.
   */
  async list(op: Operation, table: string | null): Promise<Region[]> {
    if (table === META_TABLE) return [await this.locate(op, table, NO_BYTES)];
    const regions: Region[] = [];
    const to = table === null ? NO_BYTES : afterTable(table);
    for (let from = table === null ? NO_BYTES : firstRow(table); ;) {
      const bounds = { from, to, reversed: false };
      const { results, hasMoreInRegion } = await op.retrying(() =>
        this.#scanMeta(op, bounds, LIST_ROWS),
      );
      regions.push(...results.flatMap(regionsOf));
      const last = results.at(-1);
      if (last === undefined || (!hasMoreInRegion && results.length < LIST_ROWS)) break;
      from = Buffer.concat([last.row, Uint8Array.of(0)]);
    }
    if (table === null) return regions.filter((region) => !region.table.startsWith('hbase:'));
    if (regions.length === 0) throw tableNotFound(table);
    return regions;
  }

  /** Reads whole rows in one call, which also closes the scanner. */
  #scanMeta(
    op: Operation,
    bounds: ScanBounds,
    rows: number,
  ): Promise<ReturnType<typeof readScanResponse>> {
    const writer = metaRequest();
    writeScan(writer, 2, bounds, encodeScanOptions(normalizeScan({ families: ['info'] }), null));
    writer.uint32(4, rows);
    writer.bool(5, true);
    return this.#callMeta(op, requestOf('Scan', writer.take(), META_PRIORITY), readScanResponse);
  }

  async #callMeta<T>(op: Operation, request: RpcRequest, decode: Decode<T>): Promise<T> {
    const meta = await this.#locateOnce(op, META_TABLE, NO_BYTES, false);
    try {
      return await op.call(meta.address, CLIENT_SERVICE, request, decode);
    } catch (failure) {
      this.#evict(meta, failure);
      throw failure;
    }
  }
}

export const tableNotFound = (table: string): Error =>
  new TableNotFoundException(`Table '${table}' was not found`);

const META_NAME: Uint8Array = Buffer.from('hbase:meta,,1');

function metaLocation(address: Address): Location {
  return {
    table: META_TABLE,
    name: META_NAME,
    encodedName: '1588230740',
    startKey: NO_BYTES,
    endKey: NO_BYTES,
    info: NO_BYTES,
    specifier: encodeRegionSpecifier(META_NAME),
    address,
  };
}

function metaRequest(): ProtoWriter {
  const writer = new ProtoWriter();
  writer.bytes(1, encodeRegionSpecifier(META_NAME));
  return writer;
}

/** Meta orders its rows by table, then start key, then region id (HBase: MetaCellComparator). */
const firstRow = (table: string): Uint8Array => Buffer.from(`${table},,`);
const afterTable = (table: string): Uint8Array => Buffer.from(`${table} ,,`);

/** Returns the key in meta that follows the region of `row`. */
function searchRow(table: string, row: Uint8Array, before: boolean): Uint8Array {
  if (before && row.length === 0) return afterTable(table);
  const head = Buffer.from(`${table},`);
  // No start key is longer than this, since a region's name is a row too.
  const lengthMax = ROW_LENGTH_MAX - head.length - 1 - AFTER_EVERY_ID.length;
  const tail = before && row.length <= lengthMax ? ',' : `,${AFTER_EVERY_ID}`;
  return Buffer.concat([head, row.subarray(0, lengthMax), Buffer.from(tail)]);
}

/** Returns the region in a row of meta; none for a split parent or a row without RegionInfo. */
function regionsOf(result: Result): Region[] {
  const info = result.value('info:regioninfo')?.subarray(MAGIC_SIZE);
  if (info === undefined || info.length === 0) return [];
  const { table, startKey, endKey, split } = decodeRegionInfo(new Fields(info));
  if (split === true) return [];
  const server = /^\[?(.+?)\]?:(\d+)$/.exec(result.text('info:server') ?? '');
  const name = Buffer.from(result.row);
  return [
    {
      table,
      name,
      encodedName: name.toString('latin1', name.length - 33, name.length - 1),
      startKey: Uint8Array.from(startKey),
      endKey: Uint8Array.from(endKey),
      info: Uint8Array.from(info),
      specifier: encodeRegionSpecifier(name),
      address: server === null ? null : addressOf(server[1]!, Number(server[2])),
    },
  ];
}
