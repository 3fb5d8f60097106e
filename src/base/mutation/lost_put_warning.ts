/** The warning for a delete and a later put in one commit, which is mostly meant as a `replace`. */
import { mapKeyOf } from '../cell/index.ts';
import { DeletedScope } from './delete_order.ts';
import { MUTATE_DELETE } from './mutation.ts';
import type { ByteMutation } from './mutation.ts';

/** Warns once in the life of a store or connection. */
export class LostPutWarning {
  #isGiven = false;
  readonly #logger: { warn(fields: object, message: string): void } | null;

  /** Without a logger, the warning is one of the process. */
  constructor(logger: { warn(fields: object, message: string): void } | null) {
    this.#logger = logger;
  }

  /** Warns if a delete hides a later write among these mutations, which share a timestamp. */
  check(table: string, mutations: readonly ByteMutation[]): void {
    if (this.#isGiven || mutations.length < 2 || !hasLostPut(mutations)) return;
    this.#isGiven = true;
    const text = `a delete on table ${table} hides the put after it: as in HBase, the writes of this call share a timestamp. To overwrite a row, use replace(row, values) or a transaction`;
    if (this.#logger === null) process.emitWarning(text, 'CellarWarning');
    else this.#logger.warn({ table }, text);
  }
}

/** Returns whether a delete would hide a later write, if these mutations shared a timestamp. */
export function hasLostPut(mutations: readonly ByteMutation[]): boolean {
  const last = mutations.findLastIndex(({ type }) => type !== MUTATE_DELETE);
  let deletedByRow: Map<string, DeletedScope> | undefined;
  for (let i = 0; i <= last; i++) {
    const mutation = mutations[i]!;
    const deleted = deletedByRow?.get(mapKeyOf(mutation.row));
    if (deleted?.hidesAny(mutation) === true) return true;
    if (mutation.type !== MUTATE_DELETE) continue;
    deletedByRow ??= new Map();
    deletedByRow.set(mapKeyOf(mutation.row), (deleted ?? new DeletedScope()).add(mutation));
  }
  return false;
}
