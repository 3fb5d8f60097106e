/**
 * Finds out whether anything but an import has written or altered a table, as a service does on a
 * standby after a failover. Each import records itself, and a table that was written stays so until
 * it is truncated.
 *
 *     setting              value
 *     copied.<table>       <table id>:<state>:<TSO>:<milliseconds>:<digests of schemas>:<lacks cells>
 *
 * The state is `begun` or `ended`, for an import that did so at this TSO and time, or `written`. The
 * digests, joined by commas, are of the schemas that imports have left or are about to leave. The
 * last field is 0 or 1. A table that release 0.10.0 or an earlier one has filled has only positions
 * (import_position.ts), which do not show a change that was made before its last import. It therefore
 * counts as altered if the schema of its exports would end some of its cells.
 */
import { joinHalves, timestampAt, u32 } from '../../../base/cell/index.ts';
import { recordFamiliesOf } from '../../../base/model/index.ts';
import type { TableSchema } from '../../../base/model/index.ts';
import type { EmbeddedConnection, TableState } from '../../../core/engine/index.ts';
import { findPurgedTso } from '../../../core/engine/state/delete_markers.ts';
import { physicalMsOf, tsoFrom } from '../../../storage/tso/index.ts';
import { hasRows, type Work } from '../../common/index.ts';
import { readCells } from '../formats/import_source.ts';
import { digestSchema, keepsMore, listDifferences } from './copy_schema.ts';
import { listPositions } from './import_position.ts';
import type { Chosen } from './import_targets.ts';

const PREFIX = 'copied.';
/** A write's timestamp may lead the store's time. */
const LEAD_MS = 1000;
/** The rows with recent timestamps that are compared with the exports. */
const SAMPLE_ROWS = 10_000;

interface LastImport {
  readonly state: string;
  readonly tso: bigint;
  readonly ms: number;
  readonly digests: readonly string[];
  readonly lacksCells?: boolean;
}

export interface OwnChanges {
  readonly isWritten: boolean;
  readonly isAltered: boolean;
  /** An alter has ended cells without a marker, even if it was undone. */
  readonly lacksCells: boolean;
}

/**
 * The state of one table. `chosen` has the exports that this run imports into it, and `wanted` is the
 * schema that they ask for.
 */
export class CopyState {
  readonly #store: EmbeddedConnection;
  readonly #work: Work;
  readonly #chosen: readonly Chosen[];
  readonly #wanted: TableSchema;

  constructor(
    store: EmbeddedConnection,
    work: Work,
    chosen: readonly Chosen[],
    wanted: TableSchema,
  ) {
    this.#store = store;
    this.#work = work;
    this.#chosen = chosen;
    this.#wanted = wanted;
  }

  get #table(): TableState {
    return this.#store.engine.catalog.get(this.#chosen[0]!.target);
  }

  /** Returns what has happened since the last import. Without one, any row counts as written. */
  async find(): Promise<OwnChanges> {
    const last = this.#read();
    const isAltered = last !== null && !last.digests.includes(digestSchema(this.#table.schema));
    const purgedTso = findPurgedTso(this.#store.engine.manifest, this.#table);
    const isPurged = last?.state === 'ended' && purgedTso > last.tso;
    const lacksCells =
      last?.lacksCells === true || (isPurged && purgedTso <= this.#table.describedTso);
    return { isWritten: await this.#isWritten(last), isAltered, lacksCells };
  }

  /**
   * Records that an import begins or has ended. A table that was altered to the wanted schema is a
   * copy again.
   */
  async save(state: 'begun' | 'ended'): Promise<void> {
    const wanted = this.#wanted;
    const { manifest, readPoint, env } = this.#store.engine;
    const [tso, ms] = [readPoint.appliedTso, env.clock.nowMs()];
    const { isWritten, isAltered, lacksCells } = await this.find();
    const { id, name, schema } = this.#table;
    const isApart = isAltered && listDifferences(schema, wanted).length > 0;
    const digests = isApart ? this.#read()!.digests : [schema, wanted].map(digestSchema);
    const fields = [id, isWritten ? 'written' : state, tso, ms, digests.join(), Number(lacksCells)];
    await manifest.saveSetting(PREFIX + name, fields.join(':'));
  }

  /** Returns null if no import has filled the table. */
  #read(): LastImport | null {
    const { manifest } = this.#store.engine;
    const table = this.#table;
    const saved = manifest.get('setting', PREFIX + table.name)?.value ?? '';
    const [id, state = '', tso = '', ms, digests = '', lacks] = saved.split(':');
    if (id === `${table.id}`)
      return {
        state,
        tso: BigInt(tso),
        ms: Number(ms),
        digests: digests.split(','),
        lacksCells: lacks === '1',
      };
    const endMs = this.#exportedMs();
    if (endMs === null) return null;
    const { schemas } = manifest.get('table', table.id)!;
    const { schema } = schemas.findLast((one) => physicalMsOf(one.tso) <= endMs) ?? schemas[0]!;
    const known = keepsMore(table.schema, this.#wanted) ? [] : [digestSchema(schema)];
    return { state: 'begun', tso: 0n, ms: endMs, digests: known };
  }

  /** Returns the end of the last export that the table has, or null. */
  #exportedMs(): number | null {
    const positions = listPositions(this.#store.engine, this.#table.name);
    return positions.length === 0 ? null : Math.max(...positions.map(({ endMs }) => Number(endMs)));
  }

  async #isWritten(last: LastImport | null): Promise<boolean> {
    if (last === null) return hasRows(this.#store, this.#table.name);
    if (last.state === 'begun') return this.#hasUnexportedCell(last);
    return last.state === 'written' || this.#hasCommitAfter(last.tso);
  }

  #hasCommitAfter(tso: bigint): boolean {
    const table = this.#table;
    // A compaction may have removed a delete together with its row. An alter counts as a purge too, and
    // so does the timestamp of an imported marker.
    const explained = [tso, table.describedTso, tsoFrom((this.#exportedMs() ?? 0) + 1)];
    const purgedTso = findPurgedTso(this.#store.engine.manifest, table);
    return explained.every((one) => purgedTso > one) || table.hasCellAfter(tso);
  }

  /**
   * The commits of an import that runs or was killed look like any others. But another writer's cells
   * have the present time, which an export has only if its source writes future timestamps.
   */
  async #hasUnexportedCell({ tso, ms }: LastImport): Promise<boolean> {
    const { readPoint, env } = this.#store.engine;
    const { name, schema } = this.#table;
    const max = Math.max(env.clock.nowMs(), physicalMsOf(readPoint.appliedTso), ms) + LEAD_MS;
    const recent = this.#store.table(name).scan({
      raw: true,
      columns: recordFamiliesOf(schema).map((family) => family.name),
      timeRange: { min: ms + 1, max },
      limit: SAMPLE_ROWS,
    });
    const times = new Set<bigint>();
    for await (const { cells } of recent)
      for (const cell of cells) if (cell.tso > tso) times.add(cell.ts);
    for (const { table } of this.#chosen.toReversed()) {
      for (const file of table.files) {
        if (times.size === 0) return false;
        for await (const cells of readCells(this.#work.env, table.format, file)) {
          for (const cell of cells) times.delete(timestampOf(cell));
          this.#work.check();
        }
      }
    }
    return times.size > 0;
  }
}

function timestampOf(cell: Uint8Array): bigint {
  const at = timestampAt(cell, 0);
  return joinHalves(u32(cell, at), u32(cell, at + 4));
}
