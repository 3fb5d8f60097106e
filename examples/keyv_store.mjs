/**
 * A store for Keyv. Cellar removes each entry when it expires.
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
  /** Keyv then passes each entry's deadline, and leaves the namespace to the store. */
  capabilities = { expires: true };
  namespace;
  #table;

  constructor(table) {
    super();
    this.#table = table;
  }

  #rowOf(key) {
    return this.namespace ? `${this.namespace}::${key}` : key;
  }

  async get(key) {
    return (await this.#table.get(this.#rowOf(key)))?.value;
  }

  async has(key) {
    return this.#table.exists(this.#rowOf(key));
  }

  async set(key, value, expires) {
    const ttl = expires === undefined ? undefined : Math.ceil(expires - Date.now());
    if (ttl <= 0) await this.#table.delete(this.#rowOf(key));
    else await this.#table.put(this.#rowOf(key), { value }, { ttl });
    return true;
  }

  async delete(key) {
    const row = this.#rowOf(key);
    const { value: existed } = await this.#table.transact(row, async (tx) => {
      const exists = await tx.exists(row);
      if (exists) tx.delete(row);
      return exists;
    });
    return existed;
  }

  async clear() {
    await this.#table.deleteRange(this.namespace ? { prefix: this.#rowOf('') } : { all: true });
  }

  async *iterator() {
    const prefix = this.#rowOf('');
    for await (const { row, values } of this.#table.scan(prefix ? { prefix } : {}))
      yield [row.slice(prefix.length), values.value];
  }

  getMany = (keys) => Promise.all(keys.map((key) => this.get(key)));
  hasMany = (keys) => Promise.all(keys.map((key) => this.has(key)));
  setMany = (entries) =>
    Promise.all(entries.map((one) => this.set(one.key, one.value, one.expires)));
  deleteMany = (keys) => Promise.all(keys.map((key) => this.delete(key)));
}
