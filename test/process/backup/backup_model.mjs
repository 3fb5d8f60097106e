/** What the store of backup_host.mjs holds at every TSO, by what its writers told, and how it is compared with what was read. */
export const TABLES = ['a', 'c', 'ns:b'];
export const ROWS = 12;
export const SUM = TABLES.length * ROWS * 100;
export const rowName = (i) => `r${String(i).padStart(2, '0')}`;

const ORDER = { DeleteFamily: 0, DeleteFamilyVersion: 1, DeleteColumn: 2, Delete: 3, Put: 4 };
const compareText = (a, b) => (a < b ? -1 : a > b ? 1 : 0);

/** HBase's order of cells. */
export function compareCells(a, b) {
  return (
    compareText(a.row, b.row) ||
    compareText(a.family, b.family) ||
    compareText(a.qualifier, b.qualifier) ||
    b.ts - a.ts ||
    ORDER[a.type] - ORDER[b.type]
  );
}

export class Model {
  /** Ops that were tried and of which nothing more is known, by id. */
  unresolved = new Map();
  /** By id: `after` and `tso` of the prepare, `deciding`, `end`: the commit's TSO, or null for a rollback. */
  twoPhase = new Map();
  /** Commits, by TSO. */
  #commits = [];
  #isSorted = true;

  /** Takes a line of the host. */
  take(line) {
    const { e, id } = line;
    if (e === 'try') this.unresolved.set(line.op.id, line.op);
    else if (e === 'prepared') {
      this.twoPhase.set(id, {
        label: `t${id}`,
        after: BigInt(line.after),
        tso: BigInt(line.tso),
        deciding: null,
      });
    } else if (e === 'deciding') {
      const known = this.twoPhase.get(id) ?? {
        label: `t${id}`,
        after: 0n,
        tso: null,
        deciding: null,
      };
      // Told again after a kill, the first may have been the one that counted.
      this.twoPhase.set(id, { ...known, deciding: known.deciding ?? BigInt(line.after) });
    } else if (e === 'ok' || e === 'no') {
      const op = this.unresolved.get(id);
      if (op === undefined) throw new Error(`${e} of ${id}, which was not tried`);
      this.unresolved.delete(id);
      const known = this.twoPhase.get(id);
      if (known !== undefined) known.isOver = true;
      if (known !== undefined && e === 'ok') known.end = BigInt(line.tso);
      if (e === 'no') return;
      this.#commits.push({ tso: BigInt(line.tso), op });
      this.#isSorted = false;
    }
  }

  get commits() {
    if (!this.#isSorted) {
      this.#commits.sort((a, b) => (a.tso < b.tso ? -1 : 1));
      this.#isSorted = true;
    }
    return this.#commits;
  }

  #written = { tso: 0n, commits: 0, cells: [] };

  /** Every cell that was written up to the TSO, with the commit's TSO. */
  written(tso) {
    const { commits } = this;
    const isKnown = this.#written.tso === tso && this.#written.commits === commits.length;
    if (!isKnown) this.#written = { tso, commits: commits.length, cells: this.#replay(tso) };
    return this.#written.cells;
  }

  #replay(tso) {
    const balances = new Map();
    const cells = [];
    for (const { tso: at, op } of this.commits) {
      if (at > tso) break;
      const ts = Number(at >> 18n); // The physical part.
      const put = (table, row, family, qualifier, value) =>
        cells.push({ tso: at, table, row, family, qualifier, ts, type: 'Put', value });
      if (op.kind === 'cell') cells.push(...op.cells.map((cell) => ({ ...cell, tso: at })));
      else if (op.kind === 'cells') {
        for (const { table, row, family, qualifier, value } of op.cells) {
          if (qualifier === 'n') balances.set(`${table}/${row}`, Number(value));
          put(table, row, family, qualifier, value);
        }
      } else {
        const { from, to, amount } = op;
        for (const [side, sign] of [
          [from, -1],
          [to, 1],
        ]) {
          const key = side.join('/');
          const balance = balances.get(key) + sign * amount;
          balances.set(key, balance);
          put(side[0], side[1], 'f', 'n', String(balance));
        }
        put(from[0], `o${op.id}`, 'g', 'op', `${from.join('/')} ${to.join('/')} ${amount}`);
      }
    }
    return cells;
  }

  /**
   * The cells that a read of a table as of the TSO shows, in order. `keep` picks cells by row and column before versions are
   * counted; `min` and `max` bound timestamps: [min, max).
   */
  cells(
    table,
    tso,
    { versions = 1, raw = false, keep = () => true, min = -Infinity, max = Infinity } = {},
  ) {
    const all = this.written(tso).filter((cell) => cell.table === table);
    // The same key again: the later commit is the one that counts.
    const byKey = new Map();
    for (const cell of all)
      byKey.set([cell.row, cell.family, cell.qualifier, cell.ts, cell.type].join('\n'), cell);
    const cells = [...byKey.values()].sort(compareCells);
    const within = (cell) => cell.ts >= min && cell.ts < max && keep(cell);
    if (raw) return cells.filter(within).map(shown);
    const markers = cells.filter(({ type }) => type !== 'Put');
    const counts = new Map();
    return cells
      .filter((cell) => {
        if (cell.type !== 'Put' || !within(cell)) return false;
        if (markers.some((marker) => hides(marker, cell))) return false;
        const column = [cell.row, cell.family, cell.qualifier].join('\n');
        const count = (counts.get(column) ?? 0) + 1;
        counts.set(column, count);
        return count <= versions;
      })
      .map(shown);
  }

  /** The markers that no other one covers. */
  markers(table, tso) {
    const all = this.cells(table, tso, { raw: true }).filter(({ type }) => type !== 'Put');
    const covers = (other, one) =>
      other !== one &&
      !other.type.endsWith('Version') &&
      other.type !== 'Delete' &&
      hides(other, one);
    return all.filter((one) => !all.some((other) => covers(other, one)));
  }

  /** Throws unless the labels that are PREPARED as of the TSO may be these. */
  checkPrepared(tso, labels) {
    const may = new Set();
    for (const { label, after, tso: from, deciding, end, isOver } of this.twoPhase.values()) {
      const mustBe = from !== null && from <= tso && (deciding === null || deciding > tso);
      // Between `after` and `from`, or from `deciding` on, it may have been so.
      if (after <= tso && (end === undefined || end > tso)) may.add(label);
      if (mustBe && !labels.includes(label)) {
        throw new Error(
          `${label} was PREPARED at ${tso} and is not there${isOver === true ? '' : ' (open)'}`,
        );
      }
    }
    for (const { id, label } of this.unresolved.values())
      if (!this.twoPhase.has(id)) may.add(label);
    const stranger = labels.find((label) => label.startsWith('t') && !may.has(label));
    if (stranger !== undefined) throw new Error(`${stranger} was not PREPARED at ${tso}`);
  }
}

const shown = ({ row, family, qualifier, ts, type, value }) =>
  type === 'Put'
    ? { row, family, qualifier, ts, type, value }
    : { row, family, qualifier, ts, type };

function hides(marker, cell) {
  if (marker.row !== cell.row || marker.family !== cell.family) return false;
  switch (marker.type) {
    case 'DeleteFamily':
      return cell.ts <= marker.ts;
    case 'DeleteFamilyVersion':
      return cell.ts === marker.ts;
    case 'DeleteColumn':
      return marker.qualifier === cell.qualifier && cell.ts <= marker.ts;
    default:
      return marker.qualifier === cell.qualifier && cell.ts === marker.ts;
  }
}

export const sumOf = (cells) =>
  cells.reduce((sum, { qualifier, value }) => (qualifier === 'n' ? sum + Number(value) : sum), 0);

/** Throws where the cells differ. */
export function sameCells(found, wanted, what) {
  const lines = (cells) =>
    cells.map((cell) =>
      JSON.stringify([cell.row, cell.family, cell.qualifier, cell.ts, cell.type, cell.value ?? '']),
    );
  const [a, b] = [lines(found), lines(wanted)];
  const at = a.findIndex((line, i) => line !== b[i]);
  if (at < 0 && a.length === b.length) return;
  const i = at < 0 ? a.length : at;
  throw new Error(
    `${what}: ${a.length} cells, wanted ${b.length}; the first that differs: ${a[i]} for ${b[i]}`,
  );
}
