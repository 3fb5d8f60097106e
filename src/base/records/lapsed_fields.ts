/**
 * A required field *lapses* when a declaration that does not require it writes a record without it.
 * The saved types then say since when records may lack it, and the next declaration that requires
 * it checks those.
 *
 * Only a field whose absence hides a record needs that. So where `alwaysRequired` has fields, no
 * other field lapses, and those lapse only through a writer that requires a field itself. Such a
 * writer may be an older version of the program, while one that requires nothing is a script.
 *
 * The lapse is saved by the write, and not by `declareTable`, so that a read-only script causes no
 * check. A needless check could fail, because the leftover values of an expired record look like a
 * record that lacks the field.
 */
import { StoreException, realEnv, type Clock } from '../../io/index.ts';
import { TYPES_ATTRIBUTE, alterTypes, familyOfName, isOnHBase } from '../model/index.ts';
import { lapsedTypesText, readSavedTypes } from '../model/index.ts';
import type { Connection, IndexHolder, PortableConnection, TypesHolder } from '../model/index.ts';
import type { TableSchema } from '../model/index.ts';
import { TSO_LOGICAL_BITS } from '../model/read_spec.ts';
import { familyTtlMs, type ExpiryRequest } from './expiry/expiry_rule.ts';
import { writeQueueOf } from '../front/write_queue.ts';
import { alwaysRequired } from './record_presence.ts';
import { savedNameOf, type Field, type RecordSchema } from './record_schema.ts';

/** The allowed skew between the client's clock and Apache HBase's, as for `replace`. */
const HBASE_SKEW_MS = 1000;
/**
 * Another start or a restore can remove a saved lapse, so a writer checks it again after this time.
 */
const TRUST_MS = 1000;

/** The formerly required fields that one declaration does not require. */
export class LapsedFields {
  /** Resolves when the lapses so far are saved; null if none is pending. Never rejects. */
  pending: Promise<void> | null = null;
  readonly #db: PortableConnection;
  readonly #table: string;
  readonly #declaredMs: number;
  /** The names of the declared fields, by their saved names. */
  readonly #declared: ReadonlyMap<string, string>;
  /** The time that is saved for each field, or Infinity. */
  readonly #notedMs: Map<string, number>;
  /** False if the writer requires a field, or its records expire as a whole. */
  readonly #resemblesLeftovers: boolean;
  readonly #clock: Clock = realEnv().clock;
  /** When `#notedMs` was last reset; null if this user may not alter tables. */
  #resetMs: number | null = 0;

  constructor(
    db: PortableConnection,
    table: string,
    names: readonly string[],
    declaredMs: number,
    declared: ReadonlyMap<string, string> = new Map(),
    resemblesLeftovers = true,
  ) {
    this.#resemblesLeftovers = resemblesLeftovers;
    this.#declared = declared;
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
    const declared = new Map(
      [...schema.fields.values()].map((one) => [savedNameOf(one), one.name]),
    );
    const resemblesLeftovers = own.length === 0 && expiry?.family !== family;
    // If values expire one by one, those that this writer adds outlive the record's required
    // fields. The check would take them for an incomplete record, so undeclared fields do not
    // lapse.
    const leavesValues = resemblesLeftovers && familyTtlMs(table, family) < Infinity;
    const always = alwaysRequired(table, family);
    if (always.length > 0 && own.length === 0) return null;
    const names = (always.length > 0 ? always : [...required, ...lapsed.keys()])
      .filter((one) => familyOfName(one) === family && !own.includes(one))
      .filter((one) => !leavesValues || declared.has(one));
    if (names.length === 0) return null;
    // A read-only program must start even if the oracle is unavailable, so fall back to time 0.
    const nowMs = isOnHBase(db)
      ? realEnv().clock.nowMs() - HBASE_SKEW_MS
      : await (db as Connection).tso().then(
          (tso) => Number(tso >> TSO_LOGICAL_BITS),
          () => 0,
        );
    return new LapsedFields(db, name, names, nowMs, declared, resemblesLeftovers);
  }

  /** Notes a write that may create a record. `gives` returns whether the write sets a field. */
  noteCreation(gives?: (field: string) => boolean): void {
    this.#forgetOldNotes();
    const names: string[] = [];
    for (const [name, ms] of this.#notedMs) {
      const field = this.#declared.get(name);
      if (ms === Infinity && (field === undefined || gives?.(field) !== true)) names.push(name);
    }
    if (names.length > 0) this.#note(names, this.#declaredMs);
  }

  /** Notes the removal of a field. It leaves no new cell, so a record of any age may lack the field. */
  noteRemoval(field: Field): void {
    this.#forgetOldNotes();
    const name = savedNameOf(field);
    if ((this.#notedMs.get(name) ?? 0) > 0) this.#note([name], 0);
  }

  #forgetOldNotes(): void {
    const nowMs = this.#clock.nowMs();
    if (this.#resetMs === null || Math.abs(nowMs - this.#resetMs) < TRUST_MS) return;
    this.#resetMs = nowMs;
    for (const name of this.#notedMs.keys()) this.#notedMs.set(name, Infinity);
  }

  #note(names: readonly string[], sinceMs: number): void {
    const [db, table] = [this.#db, this.#table];
    for (const name of names) this.#notedMs.set(name, sinceMs);
    const omits = (name: string): boolean => this.#resemblesLeftovers && !this.#declared.has(name);
    const pending = writeQueueOf(db).run(table, async () => {
      try {
        const textOf = (described: TypesHolder): string | null =>
          lapsedTypesText(described, names, sinceMs, omits);
        // The lapse is usually saved already. Check first, so as not to queue behind another
        // declaration.
        const now = await db.admin.describeTable(table);
        if (textOf(now) !== (now.attributes[TYPES_ATTRIBUTE] ?? null)) {
          await alterTypes(db.admin, table, async (described) => ({
            METADATA: { [TYPES_ATTRIBUTE]: textOf(described) },
          }));
        }
      } catch (error) {
        // The write itself stands. The next one tries again, unless this user may not alter tables.
        const isDenied = error instanceof StoreException && error.code.includes('AccessDenied');
        if (isDenied) this.#resetMs = null;
        else for (const name of names) this.#notedMs.set(name, Infinity);
      }
      if (this.pending === pending) this.pending = null;
    });
    this.pending = pending;
  }
}

/**
 * Returns the result of `alwaysRequired` once a declaration is saved, and the table to check it
 * against. If the declaration leaves no such field, the others hide records from now on. No write has
 * noted their lapses, so in the returned table they have all lapsed.
 */
export function planPresence(
  table: TableSchema,
  schema: RecordSchema,
  request: ExpiryRequest,
): { table: TableSchema; always: string[] } {
  const [{ family }, declared] = [request, schema.types().required];
  const before = alwaysRequired(table, family);
  const always = alwaysRequired(table, family, request).filter(
    (one) => declared.get(one) !== false,
  );
  if (before.length === 0 || always.length > 0) return { table, always };
  const { required, lapsed } = readSavedTypes(table);
  const late = [...required, ...lapsed.keys()].filter(
    (name) => familyOfName(name) === family && !before.includes(name),
  );
  const attributes = { ...table.attributes, [TYPES_ATTRIBUTE]: lapsedTypesText(table, late, 0)! };
  return { table: { ...table, attributes }, always };
}

/** Notes a tool's write, which may leave out or remove the fields that were made optional. */
export async function noteToolWrite(
  db: PortableConnection,
  name: string,
  table: IndexHolder,
): Promise<void> {
  const { required, lapsed } = readSavedTypes(table);
  const names = [...lapsed.keys()]
    .filter((one) => lapsed.get(one)! > 0 && !required.has(one))
    .filter((one) => alwaysRequired(table, familyOfName(one)).length === 0);
  if (names.length === 0) return;
  const fields = new LapsedFields(db, name, names, 0);
  fields.noteCreation();
  await fields.pending;
}
