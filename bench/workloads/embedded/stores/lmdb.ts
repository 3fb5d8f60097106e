/** lmdb-js with binary keys and one packed record a row. Its cache is the operating system's. */
import path from 'node:path';
import { loadPeer } from '../../../harness/common/peers.ts';
import { incremented, pushColumns } from '../store.ts';
import type { OpenStore } from '../store.ts';

interface Database {
  get(key: Uint8Array): Uint8Array | undefined;
  put(key: Uint8Array, value: Uint8Array): Promise<unknown>;
  transaction(task: () => void): Promise<unknown>;
  getRange(range: object): Iterable<{ key: Uint8Array; value: Uint8Array }>;
  close(): Promise<void>;
  readonly flushed: PromiseLike<unknown>;
}

interface Settings {
  readonly overlappingSync?: false;
  readonly noMemInit?: true;
}

/** Returns an opener that passes these options to `open`. */
export const lmdb =
  (settings: Settings): OpenStore =>
  ({ dir, layout }) => {
    const db = loadPeer<{ open(options: object): Database }>('lmdb').open({
      path: path.join(dir, 'lmdb'),
      keyEncoding: 'binary',
      encoding: 'binary',
      ...settings,
    });
    // With overlappingSync a write resolves when it is visible, and `flushed` when it is durable.
    const durable = (write: Promise<unknown>): Promise<unknown> =>
      settings.overlappingSync === false ? write : Promise.all([write, db.flushed]);
    return {
      put: (key, record) => durable(db.put(key, record)),
      // The puts of one turn of the event loop form one transaction on lmdb's writer thread.
      putBatch: (keys, records) => durable(keys.map((key, i) => db.put(key, records[i]!)).at(-1)!),
      read: (key, found) => pushColumns(found, db.get(key), layout),
      scan(start, limit, found) {
        for (const { key, value } of db.getRange({ start, limit })) {
          found.push(key);
          pushColumns(found, value, layout);
        }
      },
      increment: (key) => durable(db.transaction(() => void db.put(key, incremented(db.get(key))))),
      close: () => db.close(),
    };
  };
