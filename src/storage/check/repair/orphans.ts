/**
 * Store files and log records that the manifest does not know. If the manifest and its copy have
 * both lost records, these are all that is left of the lost flushes and tables, and are adopted.
 */
import { parentOf } from '../../../io/index.ts';
import {
  LEDGER_FAMILIES,
  LEDGER_TABLE,
  baseName,
  cloneMarks,
  storeFilePaths,
  tableOfPath,
} from '../../manifest/index.ts';
import { canonicalTableName, IllegalArgumentException } from '../../../base/model/index.ts';
import type { LogRecord } from '../../wal/index.ts';
import { isKnownGroup } from '../log_check.ts';
import { liveTables } from '../region_check.ts';
import type { Decisions } from './decisions.ts';
import { committedAt, familyOf, isStaged, type OrphanFile, readOrphan } from './orphan_file.ts';
import type { RepairPlan } from './plan.ts';
import { addTable, ensureFamily, placeFile } from './tables.ts';

/** Prepared transactions name tables by id, so a new id must be above those that were lost. */
const LOST_TABLE_IDS_MAX = 1_000_000;

/** A path in the folder of a table. */
interface Trace {
  readonly table: string;
  readonly path: string;
}

type Orphan = Trace & OrphanFile;

export class Orphans {
  readonly #plan: RepairPlan;
  readonly #decisions: Decisions;
  readonly #files: Orphan[] = [];
  readonly #staged: Orphan[] = [];
  /** Files that cannot be read or dated, and the marks of clones: their tables may be wrong. */
  readonly #doubts: Trace[] = [];
  /** Family names by id, by table id, of log records that the manifest cannot place. */
  readonly #logged = new Map<number, Map<number, string>>();
  /** Table names by the newest commit of a file; the log then tells the table's id. */
  readonly #tablesByTso = new Map<bigint, Set<string>>();
  readonly #nameById = new Map<number, string>();

  /** `decisions` is given the status table's cells, from its files and from the log. */
  constructor(plan: RepairPlan, decisions: Decisions) {
    this.#plan = plan;
    this.#decisions = decisions;
  }

  /** Reads the store files that no record names. Call it before `noteRecord`. */
  async findFiles(): Promise<void> {
    const { layout, state, fs } = this.#plan;
    // A second file of one name is a copy that somebody has made.
    const seen = new Set([...state.all('file')].map(({ path }) => baseName(path)));
    const note = this.#decisions.note.bind(this.#decisions);
    for await (const path of storeFilePaths(fs, layout)) {
      const table = this.#tableOf(path);
      if (table === null || path.endsWith('.history')) continue;
      const isNew = !seen.has(baseName(path));
      const isLedger = table === LEDGER_TABLE;
      if (!(isNew || isLedger) || (await fs.stat(path))?.isDirectory !== false) continue;
      seen.add(baseName(path));
      const file = await readOrphan(fs, path, isLedger ? note : null);
      if (isNew) this.#addFile({ table, path }, file);
    }
    for await (const path of cloneMarks(fs, layout)) {
      const table = this.#tableOf(path);
      if (table !== null) this.#doubts.push({ table, path });
    }
  }

  #addFile(trace: Trace, file: OrphanFile | null): void {
    if (file === null) this.#doubts.push(trace);
    else if (isStaged(trace.path)) this.#staged.push({ ...trace, ...file });
    else {
      this.#files.push({ ...trace, ...file });
      const { maxWriteNumber: tso, stamp } = file.facts;
      this.#tablesByTso.getOrInsertComputed(tso, () => new Set()).add(trace.table);
      // Its cells took their timestamp from the lost record, and a guess can hide newer ones.
      if ((stamp?.timestamp ?? null) !== null) this.#doubts.push(trace);
    }
  }

  /** Returns null for a folder whose name no table can have. */
  #tableOf(path: string): string | null {
    try {
      return canonicalTableName(tableOfPath(this.#plan.layout.relative(path)));
    } catch (error) {
      if (error instanceof IllegalArgumentException) return null;
      throw error;
    }
  }

  noteRecord(record: LogRecord): void {
    const { state } = this.#plan;
    const tableIds = new Set<number>();
    let ledgerId: number | null = null;
    while (record.nextGroup()) {
      const { tableId, familyId } = record;
      const isKnown = isKnownGroup(state, record);
      if (isKnown && state.get('table', tableId)?.name !== LEDGER_TABLE) continue;
      if (!record.nextCell()) continue;
      if (!isKnown) {
        const families = this.#logged.get(tableId) ?? new Map<number, string>();
        this.#logged.set(tableId, families.set(familyId, familyOf(record.cellBuf, record.cellAt)));
        tableIds.add(tableId);
      }
      do {
        if (this.#decisions.note(record.cellBuf, record.cellAt)) ledgerId = tableId;
      } while (record.nextCell());
    }
    const names = new Set(this.#tablesByTso.get(record.tso));
    // A decision shares its TSO with the cells of other tables, which may be staged in files.
    if (ledgerId !== null) {
      this.#nameById.set(ledgerId, LEDGER_TABLE);
      tableIds.delete(ledgerId);
      names.delete(LEDGER_TABLE);
    }
    if (tableIds.size === 1 && names.size === 1)
      this.#nameById.set([...tableIds][0]!, [...names][0]!);
  }

  /** Whether the log has cells of tables or families that the manifest does not know. */
  get hasLogged(): boolean {
    return this.#logged.size > 0;
  }

  /** Whether `data/` has anything of a store's that the manifest does not know. */
  get hasFiles(): boolean {
    return this.#files.length + this.#staged.length + this.#doubts.length > 0;
  }

  /** Whether a file has commits that are newer than every file of the manifest. */
  get hasNewerFile(): boolean {
    let known = 0n;
    for (const { maxWriteNumber } of this.#plan.state.all('file')) {
      if (maxWriteNumber > known) known = maxWriteNumber;
    }
    const { committed } = this.#judgeStaged();
    return [...this.#files, ...committed].some(({ facts }) => facts.maxWriteNumber > known);
  }

  /** Gives every orphan a table, a family and a record, and reports the tables that lack some. */
  adopt(): void {
    const plan = this.#plan;
    const unnamed = this.#adoptLogged();
    const { committed, unknown } = this.#judgeStaged();
    plan.reserveId('table', plan.takeId('table') + LOST_TABLE_IDS_MAX);
    const adopted = [...this.#files, ...committed];
    for (const { table, path, family, facts } of adopted) {
      if (this.#idOf(table) === undefined) {
        addTable(plan, plan.takeId('table'), table);
        // Its newest rows may be those of a table whose name the log does not tell.
        if (unnamed > 0 && table !== LEDGER_TABLE)
          this.#doubts.push({ table, path: plan.layout.wal });
      }
      const tableId = this.#idOf(table)!;
      const familyId = ensureFamily(plan, tableId, family, null);
      placeFile(plan, { ...facts, path: plan.layout.relative(path), tableId, familyId });
      plan.actions.push(`adopt ${plan.layout.relative(path)} into table ${table}`);
    }
    const ledgerId = this.#idOf(LEDGER_TABLE);
    if (ledgerId !== undefined) {
      for (const family of LEDGER_FAMILIES) ensureFamily(plan, ledgerId, family, null);
    }
    for (const { table, path } of [...this.#doubts, ...unknown, ...findOverlaps(adopted)]) {
      plan.lose({ kind: 'rows', table, path });
    }
  }

  #idOf(name: string): number | undefined {
    return liveTables(this.#plan.state).find((table) => table.name === name)?.id;
  }

  /** Returns the number of tables that it could not name. */
  #adoptLogged(): number {
    const plan = this.#plan;
    let unnamed = 0;
    for (const [id, families] of this.#logged) {
      plan.reserveId('table', id);
      if (plan.state.get('table', id) === undefined) {
        const name = this.#nameById.get(id);
        const isFree = name !== undefined && this.#idOf(name) === undefined;
        addTable(plan, id, isFree ? name : this.#unusedName(id));
        if (!isFree) unnamed++;
      }
      for (const [familyId, family] of families) {
        plan.reserveId('family', familyId);
        ensureFamily(plan, id, family, familyId);
      }
    }
    return unnamed;
  }

  /** A table of an earlier repair may have the plain name under another id, and must stay apart. */
  #unusedName(id: number): string {
    const traces = [...this.#files, ...this.#staged, ...this.#doubts];
    const isTaken = (name: string): boolean =>
      this.#idOf(name) !== undefined || traces.some(({ table }) => table === name);
    let name = `recovered_${id}`;
    for (let count = 2; isTaken(name); count++) name = `recovered_${id}_${count}`;
    return name;
  }

  /** Sorts the staged files by the outcome of their transactions. Aborted ones are left out. */
  #judgeStaged(): { committed: Orphan[]; unknown: Orphan[] } {
    const cellsByTime = new Map<number, number>();
    for (const { createdMs, facts } of this.#staged) {
      cellsByTime.set(createdMs, (cellsByTime.get(createdMs) ?? 0) + facts.cellCount);
    }
    const committed: Orphan[] = [];
    const unknown: Orphan[] = [];
    for (const file of this.#staged) {
      const { createdMs } = file;
      const outcome = this.#decisions.outcomeOf({ createdMs, cells: cellsByTime.get(createdMs)! });
      if (outcome === null) unknown.push(file);
      else if (outcome !== 'aborted') committed.push({ ...file, ...committedAt(file, outcome) });
    }
    return { committed, unknown };
  }
}

/**
 * Returns one file of each table in which the rows of two region folders overlap. One folder may be
 * that of a replaced table of the same name, whose cells can hide those of its successor.
 */
function findOverlaps(files: readonly Orphan[]): Trace[] {
  const regionOf = ({ path }: Orphan): string => parentOf(parentOf(path));
  const furthest = new Map<string, Orphan>();
  const found = new Map<string, Trace>();
  for (const file of files.toSorted((a, b) => Buffer.compare(a.facts.firstRow, b.facts.firstRow))) {
    const { table, facts } = file;
    const before = furthest.get(table) ?? file;
    const overlaps = Buffer.compare(facts.firstRow, before.facts.lastRow) <= 0;
    if (overlaps && regionOf(file) !== regionOf(before)) found.set(table, file);
    if (Buffer.compare(facts.lastRow, before.facts.lastRow) >= 0) furthest.set(table, file);
  }
  return [...found.values()];
}
