/** Pages that are read before they are asked for: no client can tell, and their memory is bounded. */
import { expect, test } from 'vitest';
import { RequestMemory } from '../../../../src/server/memory/index.ts';
import { READY } from '../../../../src/base/cell/index.ts';
import { seeded } from '../../../../src/io/index.ts';
import { normalizeScan } from '../../../../src/base/model/index.ts';
import { CellBatch } from '../../../../src/storage/region/index.ts';
import { PackedCell } from '../../../../src/storage/region/scan/cell_batch.ts';
import { ScanAhead } from '../../../../src/server/rpc/client_service/scan_ahead.ts';
import type { AheadRoom } from '../../../../src/server/rpc/client_service/scan_ahead.ts';
import { readScanRequest } from '../../../../src/server/rpc/client_service/scan_message.ts';
import type { BatchScanner } from '../../../../src/server/rpc/service.ts';
import { encode } from '../../../support/memstore_model.ts';
import { cellTexts, nextScan, openScan, scanAnswer } from '../../../unit/server/rpc/messages.ts';
import type { ScanCallFields, ScanFields } from '../../../unit/server/rpc/messages.ts';
import { served } from '../../../unit/server/rpc/served.ts';
import type { Served } from '../../../unit/server/rpc/served.ts';

const ROWS = 300;
const VALUE = 'v'.repeat(2000);
const USUAL: ScanCallFields = { rows: 7, partials: true, heartbeats: true };
const ODD: readonly ScanCallFields[] = [
  { ...USUAL, rows: 1 },
  { ...USUAL, rows: 12 },
  { ...USUAL, rows: 0 },
  { ...USUAL, renew: true },
  { ...USUAL, partials: false },
  { ...USUAL, metrics: true },
  { ...USUAL, limit: 1000 },
];
const rowOf = (i: number): string => `r${String(i).padStart(3, '0')}`;

/** Scans by calls that are mostly the usual one, while rows ahead are deleted, flushed and compacted. Gives pages and cells. */
async function scanAll(
  at: Served,
  fields: ScanFields,
  seed: number,
): Promise<[unknown[], string[]]> {
  const { admin } = at.store;
  const table = at.store.table('t');
  const values = { 'f:q': VALUE, 'g:q': VALUE };
  await table.batch(
    Array.from({ length: ROWS }, (_, i) => ({ put: rowOf(i), values, options: { ts: 1 } })),
  );
  const random = seeded(seed);
  const pages: unknown[] = [];
  const all: string[] = [];
  for (let request = openScan(at.name, fields, USUAL), more = true; more;) {
    const { message, cells } = await at.client.call('Scan', request);
    const { id, cellsPerResult, partials, moreInRegion } = scanAnswer(message);
    pages.push([cellsPerResult, partials, moreInRegion]);
    all.push(...cellTexts(cells).map((text) => text.split('=')[0]!));
    await table.delete(rowOf(random.int(ROWS)));
    if (pages.length === 10) await admin.flush('t');
    if (pages.length === 20) await admin.compact('t', { major: true });
    more = moreInRegion;
    request = nextScan(id, random.int(4) === 0 ? ODD[random.int(ODD.length)]! : USUAL);
  }
  return [pages, all];
}

test.each<[ScanFields, number]>([
  [{}, 1],
  [{ reversed: true }, 2],
  [{ maxResultSize: 21_000 }, 3],
  [{ maxResultSize: 23_000 }, 4],
])(
  '%j: each row once as of the opening, in the pages of a server that waits',
  async (fields, seed) => {
    await using eager = await served();
    await using waiting = await served({ limits: { scanAheadBytesMax: 0 } });
    const [pages, cells] = await scanAll(eager, fields, seed);
    const rows = Array.from({ length: ROWS }, (_, i) => rowOf(fields.reversed ? ROWS - 1 - i : i));
    expect(cells).toEqual(rows.flatMap((row) => [`${row}/f:q@1`, `${row}/g:q@1`]));
    expect(pages).toEqual((await scanAll(waiting, fields, seed))[0]);
  },
);

/** A scan whose every step gives one row of 20 KB, after two calls of the same kind. */
function steadyScan(room: AheadRoom): {
  readonly ahead: ScanAhead;
  readonly scan: { scanner: BatchScanner; readonly batch: CellBatch };
  readonly openedFrom: string[];
  ask(): void;
} {
  const none = Buffer.alloc(0);
  const key = { row: Buffer.from('r'), qualifier: none, timestamp: 1n, type: 4, write: 0n };
  const bytes = encode({ ...key, value: Buffer.alloc(20_000), tags: none });
  const cell = new PackedCell();
  cell.setKeyValue(bytes, 0, bytes.length);
  const scanner: BatchScanner = {
    next: (batch) => {
      batch.append(cell);
      batch.closeRow(false);
      return READY;
    },
    load: () => Promise.resolve(),
    close: () => undefined,
  };
  const openedFrom: string[] = [];
  const open = ({ from }: { from: Uint8Array }): BatchScanner => {
    openedFrom.push(Buffer.from(from).toString());
    return scanner;
  };
  const ahead = ScanAhead.of(normalizeScan({}), open, room)!;
  const scan = { scanner, batch: new CellBatch() };
  const limits = { resultsMax: 1, bytesMax: Infinity };
  const ask = (): void => ahead.asked(scan, readScanRequest(nextScan(1n, USUAL)), limits);
  for (let i = 0; i < 2; i++) {
    ask();
    scanner.next(scan.batch, limits);
    ahead.answered(scan.batch);
    scan.batch.clear();
  }
  return { ahead, scan, openedFrom, ask };
}

test('prefetches stay within the budget of all scanners, and each releases its share', () => {
  const room = { bytesLeft: 30_000, pool: new RequestMemory().pool('scanners') };
  const scans = [steadyScan(room), steadyScan(room), steadyScan(room)];
  for (const { ahead, scan } of scans) ahead.read(scan);
  expect(scans.map(({ scan }) => scan.batch.size)).toEqual([1, 1, 0]);
  scans[0]!.ask();
  scans[1]!.ahead.stop();
  expect(room.bytesLeft).toBe(30_000);
  expect(scans[0]!.openedFrom).toEqual([]);
});

test('a page that fails is read again, from behind the last row, by the call that wants it', () => {
  const at = steadyScan({ bytesLeft: 30_000, pool: new RequestMemory().pool('scanners') });
  const { scanner } = at.scan;
  at.scan.scanner = {
    ...scanner,
    next: (batch, limits) => {
      scanner.next(batch, limits);
      throw new Error('a damaged block');
    },
  };
  at.ahead.read(at.scan);
  at.ask();
  expect(at.scan.batch.size).toBe(0);
  expect(at.openedFrom).toEqual(['r\0']);
});
