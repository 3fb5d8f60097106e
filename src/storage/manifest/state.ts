/** The manifest's content in memory, and edits on it: how they are applied and how they are encoded. */
import { NewerVersionException } from '../../base/model/index.ts';
import { FieldMismatch, UnknownFields } from './field.ts';
import {
  COLLECTIONS,
  type CollectionName,
  type CollectionType,
  type Key,
  type KeyOf,
  type RecordOf,
} from './records.ts';

/** Puts a record, replacing the one with its key. */
export interface PutEdit<C extends CollectionName> {
  readonly collection: C;
  readonly record: RecordOf<C>;
}

/** Removes the record with this key, if there is one. */
export interface RemoveEdit<C extends CollectionName> {
  readonly collection: C;
  readonly key: KeyOf<C>;
}

/** One change of one record. Records in edits belong to the manifest from then on. */
export type Edit<C extends CollectionName = CollectionName> = {
  readonly [P in C]: PutEdit<P> | RemoveEdit<P>;
}[C];

/** A loosely typed edit: its record or key is not tied to its collection. */
export type AnyEdit = PutEdit<CollectionName> | RemoveEdit<CollectionName>;

export function put<C extends CollectionName>(collection: C, record: RecordOf<C>): PutEdit<C> {
  return { collection, record };
}

export function remove<C extends CollectionName>(collection: C, key: KeyOf<C>): RemoveEdit<C> {
  return { collection, key };
}

export const COLLECTION_NAMES = Object.keys(COLLECTIONS) as CollectionName[];
const NAME_OF_CODE: ReadonlyMap<number, CollectionName> = new Map(
  COLLECTION_NAMES.map((name) => [COLLECTIONS[name].code, name]),
);

/** One collection: records by key, and in groups where its type has them. Iteration is in order of insertion. */
class Collection<K extends Key, R> {
  readonly #type: CollectionType<K, R>;
  readonly #records = new Map<K, R>();
  readonly #groups = new Map<number, Map<K, R>>();

  constructor(type: CollectionType<K, R>) {
    this.#type = type;
  }

  get size(): number {
    return this.#records.size;
  }

  get(key: K): R | undefined {
    return this.#records.get(key);
  }

  values(): IterableIterator<R> {
    return this.#records.values();
  }

  group(id: number): IterableIterator<R> {
    return (this.#groups.get(id) ?? new Map<K, R>()).values();
  }

  put(record: R): void {
    const key = this.#type.keyOf(record);
    this.#leaveGroup(key);
    this.#records.set(key, record);
    const group = this.#type.groupOf?.(record) ?? null;
    if (group === null) return;
    this.#groups.getOrInsertComputed(group, () => new Map()).set(key, record);
  }

  remove(key: K): void {
    this.#leaveGroup(key);
    this.#records.delete(key);
  }

  #leaveGroup(key: K): void {
    const old = this.#records.get(key);
    const group = old === undefined ? null : (this.#type.groupOf?.(old) ?? null);
    if (group === null) return;
    const members = this.#groups.get(group);
    members?.delete(key);
    if (members?.size === 0) this.#groups.delete(group);
  }
}

type CollectionsInMemory = {
  readonly [C in CollectionName]: Collection<KeyOf<C>, RecordOf<C>>;
};

/** Read access to the records, of an open manifest or of one that was only read. */
export interface ManifestReader {
  get<C extends CollectionName>(collection: C, key: KeyOf<C>): RecordOf<C> | undefined;
  all<C extends CollectionName>(collection: C): IterableIterator<RecordOf<C>>;
}

/** All collections. Not shared between manifests. */
export class ManifestState implements ManifestReader {
  readonly #collections: CollectionsInMemory = {
    store: new Collection(COLLECTIONS.store),
    namespace: new Collection(COLLECTIONS.namespace),
    table: new Collection(COLLECTIONS.table),
    region: new Collection(COLLECTIONS.region),
    file: new Collection(COLLECTIONS.file),
    flushed: new Collection(COLLECTIONS.flushed),
    oracle: new Collection(COLLECTIONS.oracle),
    snapshot: new Collection(COLLECTIONS.snapshot),
    transaction: new Collection(COLLECTIONS.transaction),
    backup: new Collection(COLLECTIONS.backup),
    hold: new Collection(COLLECTIONS.hold),
    droppedId: new Collection(COLLECTIONS.droppedId),
    nonces: new Collection(COLLECTIONS.nonces),
    setting: new Collection(COLLECTIONS.setting),
  };

  get<C extends CollectionName>(collection: C, key: KeyOf<C>): RecordOf<C> | undefined {
    return this.#of(collection).get(key);
  }

  all<C extends CollectionName>(collection: C): IterableIterator<RecordOf<C>> {
    return this.#of(collection).values();
  }

  group<C extends CollectionName>(collection: C, id: number): IterableIterator<RecordOf<C>> {
    return this.#of(collection).group(id);
  }

  size(collection: CollectionName): number {
    return this.#of(collection).size;
  }

  apply(edit: AnyEdit): void {
    const collection = this.#of<CollectionName>(edit.collection);
    if ('record' in edit) collection.put(edit.record);
    else collection.remove(edit.key);
  }

  /**
   * Returns the edits that rebuild this state from an empty one. Records are immutable, so this
   * shallow copy is a consistent snapshot.
   */
  capture(): PutEdit<CollectionName>[] {
    const edits: PutEdit<CollectionName>[] = [];
    for (const collection of COLLECTION_NAMES) {
      for (const record of this.all<CollectionName>(collection)) {
        edits.push({ collection, record });
      }
    }
    return edits;
  }

  #of<C extends CollectionName>(name: C): Collection<KeyOf<C>, RecordOf<C>> {
    return this.#collections[name];
  }
}

/**
 * The MessagePack value of an edit: [code, record's fields], or [code, null, key] for a removal. Asserts every value:
 * what cannot be kept exactly is an InvariantError here, before anything is written.
 */
export function packEdit(edit: AnyEdit): unknown {
  const type: CollectionType<KeyOf<CollectionName>, RecordOf<CollectionName>> = COLLECTIONS[
    edit.collection
  ];
  if ('record' in edit) return [type.code, type.field.pack(edit.record)];
  return [type.code, null, type.keyField.pack(edit.key)];
}

/**
 * Reverses `packEdit`. Throws FieldMismatch for what is no edit, NewerVersionException for a collection or fields that
 * this program does not know (`knownVersion` is the format it writes, `where` the file).
 */
export function unpackEdit(raw: unknown, where: string, knownVersion: number): AnyEdit {
  if (!Array.isArray(raw) || raw.length < 2 || raw.length > 3)
    throw new FieldMismatch('edit expected');
  const [code, fields, key] = raw as readonly unknown[];
  if (typeof code !== 'number') throw new FieldMismatch('collection code expected');
  const collection = NAME_OF_CODE.get(code);
  if (collection === undefined) {
    throw new NewerVersionException(
      `${where} holds a collection ${code} of a version newer than ${knownVersion}, the newest this program reads`,
    );
  }
  const type = COLLECTIONS[collection];
  if (raw.length === 3) return { collection, key: type.keyField.unpack(key) };
  try {
    return { collection, record: type.field.unpack(fields) };
  } catch (error) {
    if (!(error instanceof UnknownFields)) throw error;
    throw new NewerVersionException(
      `${where} holds a ${collection} record of a version newer than ${knownVersion}, the newest this program reads: ${error.message}`,
      { cause: error },
    );
  }
}
