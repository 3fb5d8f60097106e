/** classic-level (LevelDB) with `sync: true` and one packed record a row. */
import path from 'node:path';
import { loadPeer } from '../../../harness/common/peers.ts';
import { incremented, pushColumns } from '../store.ts';
import type { OpenStore } from '../store.ts';

interface Level {
  open(options: object): Promise<void>;
  put(key: Uint8Array, value: Uint8Array, options: object): Promise<void>;
  batch(operations: object[], options: object): Promise<void>;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  getSync(key: Uint8Array): Uint8Array | undefined;
  iterator(options: object): { all(): Promise<[Uint8Array, Uint8Array][]> };
  close(): Promise<void>;
}
interface Library {
  readonly ClassicLevel: new (dir: string, options: object) => Level;
}

interface Settings {
  readonly open?: { readonly cacheSize: number; readonly writeBufferSize: number };
  readonly iterator?: { readonly highWaterMarkBytes: number };
  readonly getSync?: true;
}

const SYNC = { sync: true };

/** Returns an opener with these settings. */
export const level =
  (settings: Settings): OpenStore =>
  async ({ dir, layout }) => {
    const { ClassicLevel } = loadPeer<Library>('classic-level');
    const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' };
    const db = new ClassicLevel(path.join(dir, 'level'), encodings);
    await db.open(settings.open ?? {});
    let lastIncrement = Promise.resolve();
    return {
      put: (key, record) => db.put(key, record, SYNC),
      putBatch: (keys, records) =>
        db.batch(
          keys.map((key, i) => ({ type: 'put', key, value: records[i] })),
          SYNC,
        ),
      read: settings.getSync
        ? (key, found) => pushColumns(found, db.getSync(key), layout)
        : async (key, found) => pushColumns(found, await db.get(key), layout),
      async scan(gte, limit, found) {
        for (const [key, value] of await db.iterator({ gte, limit, ...settings.iterator }).all()) {
          found.push(key);
          pushColumns(found, value, layout);
        }
      },
      // LevelDB has no atomic update, so the callers queue.
      increment: (key) =>
        (lastIncrement = lastIncrement.then(() => db.put(key, incremented(db.getSync(key)), SYNC))),
      close: () => db.close(),
    };
  };
