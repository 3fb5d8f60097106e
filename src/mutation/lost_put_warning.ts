/** The warning for a delete and a later put in one commit, which is mostly meant as a `replace`. */
import { LATEST, TYPE_DELETE_COLUMN, TYPE_DELETE_FAMILY, mapKeyOf } from '../cell/index.ts';
import { cellKeysOf, columnKey, rowDeleteTs } from './cell_keys.ts';
import { MUTATE_DELETE } from './mutation.ts';
import type { ByteMutation } from './mutation.ts';

/** Stands among names of families and columns, of which none is empty. */
const WHOLE_ROW = '';

/** Warns once in the life of a store or connection. */
export class LostPutWarning {
  isGiven = false;
  readonly #logger: { warn(fields: object, message: string): void } | null;

  /** Without a logger, the warning is one of the process. */
  constructor(logger: { warn(fields: object, message: string): void } | null) {
    this.#logger = logger;
  }

  /** Warns if a delete hides a later write among these mutations, which share a timestamp. */
  check(table: string, mutations: readonly ByteMutation[]): void {
    if (this.isGiven || mutations.length < 2 || !hasLostPut(mutations)) return;
    this.isGiven = true;
    const text = `a delete on table ${table} hides the put after it: as in HBase, the writes of one transaction, mutateRow or batch share a timestamp. To overwrite a row, use replace(row, values)`;
    if (this.#logger === null) process.emitWarning(text, 'CellarWarning');
    else this.#logger.warn({ table }, text);
  }
}

function hasLostPut(mutations: readonly ByteMutation[]): boolean {
  const last = mutations.findLastIndex(({ type }) => type !== MUTATE_DELETE);
  let deletedByRow: Map<string, Set<string>> | undefined;
  for (let i = 0; i <= last; i++) {
    const mutation = mutations[i]!;
    let deleted = deletedByRow?.get(mapKeyOf(mutation.row));
    if (deleted === undefined) {
      if (mutation.type !== MUTATE_DELETE) continue;
      (deletedByRow ??= new Map()).set(mapKeyOf(mutation.row), (deleted = new Set()));
    }
    if (rowDeleteTs(mutation) === LATEST) deleted.add(WHOLE_ROW);
    for (const { family, qualifier, ts, code } of cellKeysOf(mutation)) {
      if (ts !== LATEST) continue;
      const column = columnKey(family, qualifier);
      if (code === TYPE_DELETE_FAMILY) deleted.add(family);
      else if (code === TYPE_DELETE_COLUMN) deleted.add(column);
      else if (mutation.type === MUTATE_DELETE) continue;
      else if (deleted.has(WHOLE_ROW) || deleted.has(family) || deleted.has(column)) return true;
    }
  }
  return false;
}
