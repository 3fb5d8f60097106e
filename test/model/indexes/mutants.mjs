// One-line faults that the programs of program.ts must find; see ../sim/mutants.mjs.
export const INDEX_MUTANTS = [
  {
    name: 'indexes: a value that changes gets no new entry',
    file: 'src/engine/write/index_writer.ts',
    from: 'if (!stays || expires())',
    to: 'if (from === null)',
  },
  {
    name: 'indexes: a two-phase transaction passes the fence',
    file: 'src/txn/load.ts',
    from: "current.indexes?.refuseBypass(at, 'A two-phase transaction');",
    to: '',
  },
  {
    name: 'indexes: a fast path passes the fence',
    file: 'src/engine/commit/admission.ts',
    from: 'if (this.#deps.indexesOf(region.tableId)?.isTouchedBy(mutation) === true) return false;',
    to: '',
  },
  {
    name: 'indexes: an entry is not checked against its record',
    file: 'src/front/indexes/index_walk.ts',
    from: 'return entries.isEntryOf(rows[i]!, record, keys[i]!);',
    to: 'return true;',
  },
].map((mutant) => ({ ...mutant, theme: 'indexes' }));
