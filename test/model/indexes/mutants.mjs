// One-line faults that the programs of program.ts or builds.ts must find; see ../sim/mutants.mjs.
export const INDEX_MUTANTS = [
  {
    name: 'indexes: a value that changes gets no new entry',
    file: 'src/core/engine/write/index_writer.ts',
    from: 'if (!stays || expires())',
    to: 'if (from === null)',
  },
  {
    name: 'indexes: a two-phase transaction passes the fence',
    file: 'src/core/txn/load.ts',
    from: "current.indexes?.refuseBypass(at, 'A two-phase transaction');",
    to: '',
  },
  {
    name: 'indexes: a fast path passes the fence',
    file: 'src/core/engine/commit/admission.ts',
    from: 'if (this.#deps.indexesOf(region.tableId)?.isTouchedBy(mutation) === true) return false;',
    to: '',
  },
  {
    name: 'indexes: an entry is not checked against its record',
    file: 'src/base/records/indexes/index_walk.ts',
    from: 'return entries.isEntryOf(rows[i]!, record, keys[i]!);',
    to: 'return true;',
  },
  {
    name: 'indexes: a longer ttl revives records',
    file: 'src/core/engine/admin/expiry_horizons.ts',
    from: 'grows && guarded.includes(family.name)',
    to: 'false',
  },
  {
    name: 'indexes: a rebuild deletes entries that are in use',
    file: 'src/core/engine/write/index_writer.ts',
    from: 'if (!(yield* this.#holds(table, index, rows[i]!, key)))',
    to: '',
  },
  {
    name: 'indexes: a batch keeps only the order of each row',
    file: 'src/core/engine/write/row_writer.ts',
    from: '?.hasUnique === true ? order : null',
    to: ' ? null : null',
  },
  {
    name: 'indexes: an import forgets the rows that wait for a value',
    file: 'src/tools/transfer/tables/import.ts',
    from: 'await rows.commit(work);',
    to: ';',
  },
  {
    name: 'indexes: an incremental export lacks the deletes of replaces',
    file: 'src/tools/transfer/tables/changed_cells.ts',
    from: 'return !isBefore(packed, at + 4) && isBeforeEnd(packed, at + 4);',
    to: 'return false;',
  },
  {
    name: "indexes: an HBase client's schema drops an index",
    file: 'src/base/model/descriptors/changes.ts',
    from: 'isFromCellar ? sent : withOmittedIndexes(old, sent)',
    to: 'sent',
  },
  {
    name: 'indexes: an update forgets the deadline of its record',
    file: 'src/base/records/expiry/rewrite.ts',
    from: 'isNew ? rule.ttlMs : deadlineMs - nowMs',
    to: 'rule.ttlMs',
  },
  {
    name: 'builds: a step ignores the writes since its scan',
    file: 'src/core/engine/api/index_build_step.ts',
    from: 'written.has(mapKeyOf(row)) ||',
    to: '',
  },
  {
    name: 'builds: a step skips its records after a conflict',
    file: 'src/core/engine/api/index_build_step.ts',
    from: 'if (await this.#commit({ ...workOn(all), scanned })) return;',
    to: 'if (!(await this.#commit({ ...workOn(all), scanned }))) await this.#commit({ ...workOn(all), keys: [] }); return;',
  },
  {
    name: 'builds: the versions beneath a value with a ttl stay',
    file: 'src/core/engine/write/index_writer.ts',
    from: 'version !== null && version.ttlMs > 0 && version.ts > 0',
    to: 'false',
  },
].map((mutant) => ({ ...mutant, theme: mutant.name.split(':')[0] }));
