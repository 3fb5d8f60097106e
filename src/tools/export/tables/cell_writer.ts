/**
 * Writes the cells of an export or a WAL into a table as puts and deletes, with their timestamps.
 */
import { OutcomeUnknownException } from '../../../client/index.ts';
import { UnsupportedFormatException } from '../../../base/codec/index.ts';
import {
  NO_BYTES,
  TAG_TTL,
  TIMESTAMP_SIZE,
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  compareRanges,
  toStringBinary,
  u16,
  u32,
  u64,
} from '../../../base/cell/index.ts';
import type {
  CellInput,
  DeleteSpec,
  Durability,
  Mutation,
  PortableTable,
} from '../../../base/model/index.ts';
import { hasMobReference } from '../../../base/mutation/index.ts';
import { PackedCell } from '../../../storage/region/index.ts';
import { ExportFormatException } from '../../common/errors.ts';
import { byRow, type DeferredRows } from './deferred_rows.ts';
import { ALL_OUTCOMES } from '../../../base/model/conveniences.ts';

const ATTEMPTS_MAX = 5;

export class CellWriter {
  readonly #table: PortableTable;
  readonly #durability: Durability | undefined;
  readonly #renameFamilies: ReadonlyMap<string, string>;
  readonly #deferred: DeferredRows | null;
  readonly #view = new PackedCell();
  /** That of the latest cell, with its name in the table. */
  #family = { bytes: NO_BYTES, name: '' };
  puts = 0;
  deletes = 0;
  /** Tags other than TTL, which clients cannot write. */
  tagsLost = 0;

  constructor(
    table: PortableTable,
    options: {
      readonly durability?: Durability | undefined;
      readonly renameFamilies?: Readonly<Record<string, string>> | undefined;
    } = {},
    deferred: DeferredRows | null = null,
  ) {
    this.#deferred = deferred;
    this.#table = table;
    this.#durability = options.durability;
    this.#renameFamilies = new Map(Object.entries(options.renameFamilies ?? {}));
  }

  /**
   * Writes KeyValues, whose bytes must not change meanwhile; those of one row that follow each other become one put. Throws
   * what the first mutation that failed threw.
   */
  async write(cells: readonly Uint8Array[]): Promise<void> {
    const mutations: Mutation[] = [];
    let row: Uint8Array | null = null;
    let values: CellInput[] = [];
    const endRow = (): void => {
      if (row !== null && values.length > 0) mutations.push(this.#putOf(row, values));
      values = [];
    };
    const view = this.#view;
    for (const cell of cells) {
      view.setKeyValue(cell, 0, cell.length);
      const [type, input] = [cell[view.timestampAt + TIMESTAMP_SIZE]!, this.#inputOf(cell)];
      if (
        row === null ||
        compareRanges(cell, view.rowAt, view.rowLength, row, 0, row.length) !== 0
      ) {
        endRow();
        row = cell.subarray(view.rowAt, view.rowAt + view.rowLength);
      }
      if (type === TYPE_PUT) {
        values.push(input);
        this.puts++;
      } else {
        // With NEW_VERSION_BEHAVIOR a marker hides only what was written before it.
        endRow();
        mutations.push({ delete: row, spec: this.#deleteOf(row, type, input) });
        this.deletes++;
      }
    }
    endRow();
    if (mutations.length > 0) await this.#send(mutations);
  }

  /** Every cell has its timestamp, so a batch whose server died can be repeated, in its order. */
  async #send(mutations: readonly Mutation[]): Promise<void> {
    const rows = this.#deferred && byRow(mutations);
    for (let attempt = 1; ; attempt++) {
      try {
        const outcomes = await this.#table.batch(rows ?? mutations, ALL_OUTCOMES);
        for (const [i, outcome] of outcomes.entries()) {
          if (outcome.ok) continue;
          if (rows === null) throw outcome.error;
          this.#deferred!.add(rows[i]!, outcome.error);
        }
        return;
      } catch (error) {
        if (!(error instanceof OutcomeUnknownException) || attempt === ATTEMPTS_MAX) throw error;
      }
    }
  }

  #putOf(row: Uint8Array, values: readonly CellInput[]): Mutation {
    const durability = this.#durability;
    return { put: row, values, ...(durability === undefined ? {} : { options: { durability } }) };
  }

  /** Converts the cell that `#view` is on. */
  #inputOf(cell: Uint8Array): CellInput {
    const view = this.#view;
    const ttl = this.#ttlOf(cell);
    const input = {
      family: this.#familyOf(cell),
      qualifier: cell.subarray(view.qualifierAt, view.timestampAt),
      value: cell.subarray(view.valueAt, view.valueAt + view.valueLength),
      ts: u64(cell, view.timestampAt),
    };
    return ttl === null ? input : Object.assign(input, { ttl });
  }

  #familyOf(cell: Uint8Array): string {
    const { rowAt, rowLength, qualifierAt } = this.#view;
    const [at, last] = [rowAt + rowLength + 1, this.#family.bytes];
    if (compareRanges(cell, at, qualifierAt - at, last, 0, last.length) !== 0) {
      const bytes = Buffer.from(cell.subarray(at, qualifierAt));
      const name = bytes.toString('latin1');
      this.#family = { bytes, name: this.#renameFamilies.get(name) ?? name };
    }
    return this.#family.name;
  }

  #ttlOf(cell: Uint8Array): number | null {
    const { tagsAt, tagsLength } = this.#view;
    if (hasMobReference(cell, tagsAt, tagsLength)) {
      throw new UnsupportedFormatException('a MOB reference', `the cells for ${this.#table.name}`);
    }
    let ttl: number | null = null;
    for (let at = tagsAt; at < tagsAt + tagsLength; at += 2 + u16(cell, at)) {
      if (cell[at + 2] === TAG_TTL) ttl = u32(cell, at + 3) * 0x100000000 + u32(cell, at + 7);
      else this.tagsLost++;
    }
    return ttl;
  }

  #deleteOf(row: Uint8Array, type: number, input: CellInput): DeleteSpec {
    const durability = this.#durability;
    const { family, qualifier, ts } = input;
    const common = { ts: ts!, ...(durability === undefined ? {} : { durability }) };
    switch (type) {
      case TYPE_DELETE:
        return { ...common, versions: [[family, qualifier]] };
      case TYPE_DELETE_COLUMN:
        return { ...common, columns: [[family, qualifier]] };
      case TYPE_DELETE_FAMILY:
        return { ...common, families: [family] };
      case TYPE_DELETE_FAMILY_VERSION:
        return { ...common, familyVersions: [family] };
      default:
        throw new ExportFormatException(`row ${toStringBinary(row)} has a cell of type ${type}`);
    }
  }
}
