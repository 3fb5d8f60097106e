/**
 * A required field *lapses* when a declaration that does not require it writes a record. The saved
 * types then say since when records may lack it, and the next declaration that requires it checks those.
 *
 * The first write notes that, and not the declaration. Otherwise a script that only reads would
 * cause a check, which cannot tell what an expired record has left behind from a record of that script.
 */
import { StoreException, realEnv } from '../../io/index.ts';
import { TYPES_ATTRIBUTE, alterTypes, familyOfName, isOnHBase } from '../../model/index.ts';
import { lapsedTypesText, readSavedTypes } from '../../model/index.ts';
import type {
  Connection,
  IndexHolder,
  PortableConnection,
  TypesHolder,
} from '../../model/index.ts';
import { TSO_LOGICAL_BITS } from '../../model/read_spec.ts';
import { familyTtlMs } from '../expiry/expiry_rule.ts';
import { writeQueueOf } from '../write_queue.ts';
import { savedNameOf, type Field, type RecordSchema } from './record_schema.ts';

/** The client's clock stands in for those of Apache HBase, within the bound that `replace` needs. */
const HBASE_SKEW_MS = 1000;

/** The formerly required fields that one declaration does not require. */
export class LapsedFields {
  /** Resolves when the writes so far are noted; null if they are. Never rejects. */
  pending: Promise<void> | null = null;
  readonly #db: PortableConnection;
  readonly #table: string;
  readonly #declaredMs: number;
  /** The time that is saved for each field, or Infinity. */
  readonly #notedMs: Map<string, number>;

  constructor(db: PortableConnection, table: string, names: readonly string[], declaredMs: number) {
    this.#db = db;
    this.#table = table;
    this.#declaredMs = declaredMs;
    this.#notedMs = new Map(names.map((name) => [name, Infinity]));
  }

  /** Returns null if the declaration has no such field. */
  static async of(
    db: PortableConnection,
    name: string,
    table: IndexHolder,
    family: string,
    schema: RecordSchema,
  ): Promise<LapsedFields | null> {
    const { required, lapsed, expiry } = readSavedTypes(table);
    const own = schema.required.map(savedNameOf);
    const declared = [...schema.fields.values()].map(savedNameOf);
    // Whatever such a writer adds to a record outlives it, and then looks like a record of its own.
    const leavesValues =
      own.length === 0 && expiry?.family !== family && familyTtlMs(table, family) < Infinity;
    const names = [...required, ...lapsed.keys()]
      .filter((one) => familyOfName(one) === family && !own.includes(one))
      .filter((one) => !leavesValues || declared.includes(one));
    if (names.length === 0) return null;
    // A store that issues no TSO now must still start a program that reads.
    const nowMs = isOnHBase(db)
      ? realEnv().clock.nowMs() - HBASE_SKEW_MS
      : await (db as Connection).tso().then(
          (tso) => Number(tso >> TSO_LOGICAL_BITS),
          () => 0,
        );
    return new LapsedFields(db, name, names, nowMs);
  }

  /** Notes a write that may create a record. */
  noteCreation(): void {
    for (const ms of this.#notedMs.values())
      if (ms === Infinity) this.#note([...this.#notedMs.keys()], this.#declaredMs);
  }

  /** Notes the removal of a field. It leaves no new cell, so a record of any age may lack the field. */
  noteRemoval(field: Field): void {
    const name = savedNameOf(field);
    if ((this.#notedMs.get(name) ?? 0) > 0) this.#note([name], 0);
  }

  #note(names: readonly string[], sinceMs: number): void {
    const [db, table] = [this.#db, this.#table];
    for (const name of names) this.#notedMs.set(name, sinceMs);
    const pending = writeQueueOf(db).run(table, async () => {
      try {
        await alterTypes(db.admin, table, async (described) => ({
          METADATA: { [TYPES_ATTRIBUTE]: lapsedTypesText(described, names, sinceMs) },
        }));
      } catch (error) {
        // The write itself stands. The next one tries again, unless this user may not alter tables.
        const isDenied = error instanceof StoreException && error.code.includes('AccessDenied');
        if (!isDenied) for (const name of names) this.#notedMs.set(name, Infinity);
      }
      if (this.pending === pending) this.pending = null;
    });
    this.pending = pending;
  }
}

/** Notes a tool's write, which may leave out or remove the fields that were made optional. */
export async function noteToolWrite(
  db: PortableConnection,
  name: string,
  table: TypesHolder,
): Promise<void> {
  const names = [...readSavedTypes(table).lapsed].filter(([, ms]) => ms > 0).map(([one]) => one);
  const fields = new LapsedFields(db, name, names, 0);
  fields.noteCreation();
  await fields.pending;
}
