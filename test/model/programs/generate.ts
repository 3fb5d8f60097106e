/**
 * Generates programs. Each one uses only some of the features (swarm testing), so that the costly
 * ones are rare among programs but frequent within those that have them.
 */
import { Choices } from './choices.ts';
import { TOMB, bulkRow } from './program.ts';
import type {
  Call,
  CallStep,
  Event,
  Flaw,
  ListsStep,
  Program,
  QueueStep,
  Range,
} from './program.ts';
import type { RowOperation, ScanStep, Step, Style, TransactStep, WorkStep } from './program.ts';
import { weaken } from './weaken.ts';

/**
 * Counts at which the store changes its way: rows indexed at once, running writes, gets of a part,
 * cells of a put group, rows of a page, writes started in a turn; then actions of a turn, rows of
 * the indexer's backlog, and rows of the server's largest page.
 */
const COUNTS = [32, 128, 256, 512, 1000, 1024];
const LARGE_COUNTS = [4096, 4096, 8192, 10_000];
/** Bytes of a short request, a row block, a chunk of results, and a put group. */
const SIZES = [1024, 4096, 8192, 65_536];
const COLUMNS = ['f:a', 'f:b', 'g:a'];

export const generate = (seed: number, without: string[] = []): Program =>
  weaken(
    {
      // Neighbouring seeds have the same options, so that they can share a store.
      ...new Choices(Math.floor(seed / 20)).some(4, { fsync: true, cramped: true }),
      ...new Generator(seed).program(without),
    },
    seed,
    without,
  );

class Generator extends Choices {
  readonly #has = {
    ...this.some(2, { flaws: true, styles: true, haste: true, transactions: true, replaces: true }),
    ...this.some(4, { maintenance: true, sizes: true, lists: true, outside: true }),
    ...this.some(12, { bulk: true, closes: true, handOvers: true, hidden: true, labels: true }),
    ...this.some(40, { crashes: true, large: true, bursts: true }),
  };
  readonly #bulk = this.#has.large
    ? this.#near(LARGE_COUNTS)
    : this.#has.bulk
      ? this.#near(COUNTS) * this.pick(1, 2)
      : 6;
  /** Few rows, so that calls meet. Two are the ends of a bulk. */
  readonly #rows = ['a', 'b', bulkRow(0), bulkRow(this.#bulk - 1), 's'];
  #values = 0;

  program(without: string[]): Program {
    for (const feature of without) delete this.#has[feature];
    const length = this.#has.large ? 2 : this.#has.bulk ? 8 : 20;
    const steps = Array.from({ length }, () => this.#step());
    if (this.#bulk > 6) {
      const load = { bulk: this.#bulk, value: 'first', ...this.some(2, { unawaited: true }) };
      const next = this.#operation(['put', 'append', 'delete'], bulkRow(this.#bulk - 1));
      steps.unshift({ kind: 'batch', operations: [], ...load }, next);
    }
    if (this.#has.lists) steps.splice(this.int(steps.length), 0, this.#lists());
    const splitAt = this.some(2, { splitAt: this.#row() });
    if (this.oneIn(12) && !without.includes('queue'))
      steps.splice(this.int(steps.length), 0, this.#queue());
    return { ...splitAt, steps };
  }

  #near(thresholds: number[]) {
    return this.pick(...thresholds) + this.pick(-1, 0, 0, 1, 1, 2 + this.int(40));
  }

  #row() {
    return this.pick(...this.#rows);
  }

  #style(): Style {
    return this.#has.styles ? this.some(2, { reuses: true, getters: true }) : {};
  }

  #step(): Step {
    if (this.#has.closes && this.oneIn(12)) return { kind: 'reopen' };
    if (this.#has.transactions && this.oneIn(4)) return this.#transact();
    return this.oneIn(7) ? this.#scan() : this.#callOrEvent();
  }

  #callOrEvent(): Step {
    const event = this.#event(6);
    return event ? { kind: 'event', event, ...this.some(2, { unawaited: true }) } : this.#call();
  }

  #event(rarity: number): Event | null {
    const { maintenance, handOvers, crashes, hidden } = this.#has;
    if (!this.oneIn(rarity)) return null;
    if (crashes && this.oneIn(3)) return { kind: 'crash' };
    if ((crashes ?? handOvers) && this.oneIn(2)) {
      return { kind: 'handOver', ...this.some(2, { weak: true }) };
    }
    if (!maintenance) return null;
    // A compaction would remove the marker of TOMB.
    if (hidden ?? this.oneIn(2)) return { kind: 'flush' };
    return this.oneIn(2)
      ? { kind: 'split', row: this.#row() }
      : { kind: this.pick('compact', 'merge') };
  }

  #operation(kinds: RowOperation['kind'][], row = this.#row()): RowOperation {
    const kind = this.pick(...kinds);
    const column = this.pick(...COLUMNS);
    const value = `v${this.#values++}`;
    const flaw = (...places: Flaw['in'][]) =>
      this.#has.flaws &&
      this.some(7, {
        flaw: { in: this.pick('row', 'family', 'options', ...places), choice: this.int(60) },
      });
    switch (kind) {
      case 'hiddenPut':
        return this.#has.hidden ? { kind, row: TOMB } : this.#operation(['put']);
      case 'replace':
        if (!this.#has.replaces) return this.#operation(['put'], row);
        return { kind, row, column, value, ...this.some(2, { inFamily: true }), ...flaw('value') };
      case 'putIfAbsent':
        return { kind, row, column, value };
      case 'get':
      case 'delete':
        return { kind, row, ...this.some(2, { only: this.pick(column, 'g') }), ...flaw() };
      case 'increment': {
        const counter = this.oneIn(4) ? column : 'f:n';
        return { kind, row, column: counter, amount: this.pick(1, 7, -3), ...flaw('value') };
      }
      default: {
        const size = this.#has.sizes && this.some(4, { size: this.#near(SIZES) - this.int(64) });
        return { kind, row, column, value, ...size, ...flaw('value') };
      }
    }
  }

  #call(): CallStep {
    const haste = this.#has.haste && !this.oneIn(4) && { unawaited: true as const };
    if (this.#has.bursts && this.oneIn(8)) {
      const operation = this.#operation(['increment', 'get']);
      return { ...operation, times: this.#near(COUNTS), ...haste };
    }
    const call = this.oneIn(3)
      ? this.#compound()
      : this.#operation([
          'put',
          'replace',
          'hiddenPut',
          'putIfAbsent',
          'increment',
          'append',
          'delete',
          'get',
        ]);
    return { ...call, ...this.#style(), ...haste };
  }

  #compound(): Call {
    const bulk = this.some(2, { bulk: this.#bulk });
    if (this.#has.flaws && this.oneIn(6)) {
      const by = this.pick('read', 'prefix', 'columns', 'ts', 'conditions');
      return { kind: 'widened', row: this.#row(), by };
    }
    if (this.oneIn(3)) return { kind: 'getMany', ...bulk, rows: this.list(4, () => this.#row()) };
    if (this.oneIn(3)) {
      const row = this.#row();
      const third = this.pick('delete', 'delete', 'increment', 'append');
      const operations = this.list(3, () => this.#operation(['put', 'put', third], row));
      return { kind: 'mutateRow', row, operations };
    }
    const kinds: RowOperation['kind'][] = ['put', 'put', 'delete'];
    if (this.oneIn(2)) kinds.push('get', 'replace', 'increment', 'append', 'putIfAbsent');
    const operations = this.list(5, () => this.#operation(kinds));
    const resolves = this.some(2, { resolves: true });
    return { kind: 'batch', ...bulk, value: `v${this.#values++}`, operations, ...resolves };
  }

  #range(): Range {
    const [low, high] = [this.pick('a', 'b', bulkRow(1)), this.pick(this.#rows[3]!, 's', 't')];
    const limit = this.some(4, { limit: this.pick(1, 3, this.#near(COUNTS)) });
    return this.oneIn(4)
      ? { reversed: true, ...this.some(2, { start: high, stop: low }), ...limit }
      : { ...this.some(3, { start: low, stop: high }), ...limit };
  }

  #scan(): ScanStep {
    const count = () => this.pick(1, 2, 3, this.#near(COUNTS), this.#near(LARGE_COUNTS));
    const isFiltered = this.oneIn(4);
    const moves = this.list(4, (): ScanStep['moves'][number] => {
      // What the filter passes depends on the regions, so they must stay.
      if (!isFiltered && this.oneIn(3)) return { kind: 'meanwhile', step: this.#callOrEvent() };
      return this.oneIn(2)
        ? { kind: 'next', ...this.some(4, { overlapping: 3 }) }
        : { kind: 'nextBatch', count: count() };
    });
    const selection = isFiltered
      ? { whileBefore: this.#bulk > 1000 ? this.#near([1000]) : 1 + this.int(3) }
      : { ...this.#range(), ...this.some(4, { pageBytes: this.#bulk * 10 }) };
    const end = this.some(5, { closesEarly: true });
    return { kind: 'scan', ...selection, ...this.#style(), moves, ...end };
  }

  #transact(): TransactStep {
    const work = this.list(7, () => this.#workStep());
    if (this.oneIn(3)) {
      const split = { kind: 'event', event: { kind: 'split', row: this.#row() } } as const;
      // A compaction would remove the marker of TOMB.
      if (this.#has.maintenance && !this.#has.hidden) work.splice(this.int(work.length), 0, split);
      work.splice(this.int(work.length), 0, { kind: 'scan', ...this.#range() });
      const target = { prefix: this.#row(), ...this.some(2, { bare: true }) };
      return { kind: 'transact', ...target, ...this.#style(), work };
    }
    const label = this.#has.labels && { label: this.pick(-1, 9, this.#near([128, 300, 65_536])) };
    const isolation = this.some(4, { snapshot: true });
    return { kind: 'transact', ...isolation, ...label, ...this.#style(), work };
  }

  #workStep(): WorkStep {
    const event = this.#event(8);
    if (event) return { kind: 'event', event };
    if (this.oneIn(40)) return { kind: 'throw' };
    if (this.#has.closes && this.oneIn(20)) return { kind: 'close' };
    if (this.#has.outside && this.oneIn(5)) {
      return { kind: 'outside', ...this.some(3, { nested: true, invalidates: true }) };
    }
    if (this.oneIn(10)) return { kind: 'scan', ...this.#range() };
    const handling = this.#has.haste ? this.pick('caught', 'handled', 'ignored') : 'caught';
    return {
      ...this.#operation(['put', 'replace', 'hiddenPut', 'increment', 'append', 'delete', 'get']),
      ...this.#style(),
      ...(!this.oneIn(4) && { handling }),
    };
  }

  #queue(): QueueStep {
    const producer = { at: this.pick('head', 'tail'), ...this.some(2, { isPlain: true }) };
    const by = this.pick('range', 'index');
    return { kind: 'queue', by, workers: 1 + this.int(6), ...(!this.oneIn(3) && { producer }) };
  }

  #lists(): ListsStep {
    const isCrowd = this.oneIn(25);
    return {
      kind: 'lists',
      seed: this.int(1e6),
      clients: isCrowd ? this.#near([128, 256]) : 2 + this.int(5),
      keys: isCrowd ? 1 : 2 + this.int(3),
      ...this.some(4, { snapshot: true }),
      ...(!isCrowd && this.some(8, { slow: true })),
      ...this.some(2, { readerGap: this.pick(0, this.#near(COUNTS)) }),
      events: this.list(2, () => this.#event(1)).filter((event) => event !== null),
    };
  }
}
