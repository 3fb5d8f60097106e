/**
 * A store for Keyv 5. Cellar removes each entry when its `ttl` ends.
 *
 *     const table = await declareKeyvTable(await openShared('app.db'));
 *     const cache = new Keyv({ store: new KeyvStore(table), namespace: 'users' });
 */
import { EventEmitter } from 'node:events';
import { codecs, declareTable, required } from 'cellardb';

export const declareKeyvTable = (db, name = 'keyv') =>
  declareTable(db, { name, fields: { value: required(codecs.text) }, expiry: 'record' });

/** Each Keyv needs a store of its own, because it sets `namespace`. Stores may share a table. */
export class KeyvStore extends EventEmitter {
  opts = {};
  namespace;
  #table;

  constructor(table) {
    super();
    this.#table = table;
  }

  async get(key) {
    return (await this.#table.get(key))?.value;
  }

  async set(key, value, ttl) {
    await this.#table.put(key, { value }, ttl ? { ttl: Math.max(1, Math.ceil(ttl)) } : {});
  }

  async delete(key) {
    const { value: existed } = await this.#table.transact(key, async (tx) => {
      const exists = await tx.exists(key);
      if (exists) tx.delete(key);
      return exists;
    });
    return existed;
  }

  async clear() {
    await this.#table.deleteRange(
      this.namespace ? { prefix: `${this.namespace}:` } : { all: true },
    );
  }
}
