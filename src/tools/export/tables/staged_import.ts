/**
 * The fast path of an import into an empty table, through `StagedRows`. If it has to stop, ordinary
 * writes take over from the first uncommitted row. They report any bad cell, file or duplicate.
 */
import type { Durability } from '../../../base/model/index.ts';
import type { StagedRows } from '../../../core/engine/index.ts';
import { StoreException } from '../../../io/index.ts';
import { MalformedMessageException } from '../../../protocol/hbase/index.ts';
import { InterruptedIOException } from '../../common/index.ts';
import type { Work } from '../../common/index.ts';
import { readBlocks } from '../formats/import_source.ts';
import type { SourceFile, SourceTable } from '../formats/import_source.ts';
import { ResultEditReader } from '../formats/result_edits.ts';
import { MessageFault } from '../formats/result_message.ts';
import { readSequenceFile } from '../formats/sequence_file.ts';
import { StagedCells } from './staged_cells.ts';

/** A kill loses the work of so many WAL segments at most, which is 256 MiB by default. */
const SEGMENTS_PER_COMMIT = 16;

/** The index of a file, and how many of its cells are written. */
export interface ImportProgress {
  readonly file: number;
  readonly cells: number;
}

interface StagedPart {
  readonly end: ImportProgress;
  readonly cells: number;
  readonly deletes: number;
  /** The size of the cells as KeyValues. */
  readonly bytes: number;
}

interface Saving {
  readonly durability: Durability | undefined;
  /** Called after each commit. */
  readonly save: (progress: ImportProgress) => Promise<void>;
}

const NOTHING: StagedPart = { end: { file: 0, cells: 0 }, cells: 0, deletes: 0, bytes: 0 };

export class StagedImport {
  readonly #staged: StagedRows;
  readonly #work: Work;
  readonly #from: SourceTable;
  readonly #durability: Durability | undefined;
  readonly #save: (progress: ImportProgress) => Promise<void>;
  readonly #cells: StagedCells;
  #file = 0;
  /** The cells of all files before the current one. */
  #earlierCells = 0;
  #committed = NOTHING;
  #committedBytes = 0;
  #reported = NOTHING;

  constructor(staged: StagedRows, work: Work, from: SourceTable, { durability, save }: Saving) {
    this.#staged = staged;
    this.#work = work;
    this.#from = from;
    this.#durability = durability;
    this.#save = save;
    this.#cells = new StagedCells(staged);
  }

  /**
   * Returns the part that is committed, which may be empty. Throws as `StagedRows#commit` does, and
   * InterruptedIOException once the rows so far are committed.
   */
  async run(): Promise<StagedPart> {
    try {
      if (await this.#stageFiles()) await this.#commit();
      // Ordinary writes will report the cells that were staged in vain.
      this.#work.bytes += this.#report(this.#committed);
      return this.#committed;
    } catch (error) {
      if (error instanceof InterruptedIOException) await this.#commit();
      throw error;
    } finally {
      await this.#staged.discard();
    }
  }

  /** Returns false if the rows since the last commit cannot be committed. */
  async #stageFiles(): Promise<boolean> {
    const staged = this.#staged;
    for (const file of this.#from.files) {
      for await (const isTaken of this.#read(file)) {
        if (!isTaken) return true;
        if (this.#isCommitDue() && !(await this.#commit())) return false;
        if (staged.isFull) await staged.spill();
        await this.#work.step(this.#report(this.#part()));
      }
      if (!this.#cells.endRow()) return true;
      this.#file++;
      this.#earlierCells = this.#cells.cells;
    }
    return true;
  }

  /** Stages a file piece by piece, and yields after each whether all its cells were taken. */
  async *#read(file: SourceFile): AsyncGenerator<boolean> {
    const [{ env }, { format }, cells] = [this.#work, this.#from, this.#cells];
    try {
      if (format === 'sequencefile') {
        const reader = new ResultEditReader(cells);
        for await (const records of readSequenceFile(env, file.path))
          yield records.every(({ value }) => reader.read(value));
      } else {
        for await (const block of readBlocks(env, format, file))
          yield cells.addCells(block, block.length);
      }
    } catch (error) {
      const kinds = [StoreException, MessageFault, MalformedMessageException];
      if (!kinds.some((kind) => error instanceof kind)) throw error;
      yield false;
    }
  }

  /** The entries of an index are in another order than its records, so they need a single merge. */
  #isCommitDue(): boolean {
    const { table, sizeBytes, largeBytes } = this.#staged;
    const isMuch = sizeBytes - this.#committedBytes >= SEGMENTS_PER_COMMIT * largeBytes;
    return isMuch && table.current.indexes === null;
  }

  async #commit(): Promise<boolean> {
    const options = { onStep: () => this.#work.tell(), durability: this.#durability };
    if ((await this.#staged.commit(options)) !== 'committed') return false;
    this.#committed = this.#part();
    this.#committedBytes = this.#staged.sizeBytes;
    await this.#save(this.#committed.end);
    return true;
  }

  /** Returns all that was staged so far. */
  #part(): StagedPart {
    const { cells, deletes, bytes } = this.#cells;
    return { end: { file: this.#file, cells: cells - this.#earlierCells }, cells, deletes, bytes };
  }

  /** Brings the work's count of cells to this part. Returns the bytes that the work still lacks. */
  #report(part: StagedPart): number {
    const before = this.#reported;
    this.#reported = part;
    this.#work.cells += part.cells - before.cells;
    return part.bytes - before.bytes;
  }
}
