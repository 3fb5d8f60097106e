/** Generates programs for the sorted map. They have few rows, so that writes meet in a millisecond. */
import { Choices } from '../choices.ts';
import type { RowOperation } from '../program.ts';
import { SPILL_BYTES } from './program.ts';
import type { Call, LoadStep, MapProgram, Step } from './program.ts';
import { weaken } from '../weaken.ts';

type Kind = Exclude<RowOperation['kind'], 'hiddenPut'>;

const BLIND: Kind[] = ['put', 'delete'];
const IN_TRANSACTION: Kind[] = [...BLIND, ...BLIND, 'replace', 'increment', 'append', 'get'];
const ALL: Kind[] = [...IN_TRANSACTION, 'putIfAbsent'];
const COLUMNS = ['f:a', 'f:b', 'g:a'];
const COUNTERS = ['f:n', 'g:n'];

export const generateForMap = (seed: number, without: string[] = []): MapProgram =>
  weaken(
    {
      clock: seed % 2 === 0 ? 'frozen' : 'running',
      ...(seed % 2 === 0 && seed % 80 < 40 && { shortWindow: true }),
      // Neighbouring seeds have the same options, so that they can share a store.
      ...new Choices(Math.floor(seed / 40)).some(3, { fsync: true, cramped: true }),
      ...new Generator(seed).program(without),
    },
    seed,
    without,
  );

class Generator extends Choices {
  readonly #has = {
    ...this.some(2, { haste: true, transactions: true, batches: true, versions: true }),
    ...this.some(3, { loads: true, styles: true }),
    ...this.some(5, { maintenance: true, bursts: true }),
    ...this.some(16, { closes: true, restores: true, crashes: true }),
  };
  /** A row's first letter is its prefix. Regions end only between prefixes. */
  readonly #rows = this.pick(['a1'], ['a1', 'b1'], ['a1', 'a2', 'b1']);
  #values = 0;

  program(without: string[]) {
    for (const feature of without) delete this.#has[feature];
    const { bursts, closes, restores, crashes, versions } = this.#has;
    // The costly steps come once and in a row, so that a restart meets what a burst has left.
    const steps = [
      ...this.#steps(12),
      ...(bursts || closes || restores || crashes ? [this.#burst()] : []),
      ...(closes ? [this.#reopens()] : []),
      ...(restores ? [this.#restore()] : []),
      ...(crashes ? [this.#crash()] : []),
      ...this.#steps(12),
    ];
    const kept = () => (versions ? this.pick(1, 3, 1000) : 1);
    return { versions: { f: kept(), g: kept() }, ...this.some(3, { splitAt: 'b' }), steps };
  }

  #steps(max: number): Step[] {
    return this.list(max, (): Step => {
      if (this.oneIn(5)) return { kind: 'compare' };
      if (this.oneIn(30)) return { kind: 'deleteRange', prefix: this.#prefix() };
      if (!this.#has.maintenance || !this.oneIn(5)) return this.#write();
      const kind = this.pick('flush', 'flush', 'compact', 'merge', 'split');
      return { kind: 'event', event: kind === 'split' ? { kind, row: 'b' } : { kind } };
    });
  }

  #prefix() {
    return this.pick(...this.#rows)[0]!;
  }

  #style() {
    return this.#has.styles ? this.some(2, { reuses: true, getters: true }) : {};
  }

  #operation(kinds: Kind[], prefix = ''): RowOperation {
    const kind = this.pick(...kinds);
    const row = this.pick(...this.#rows.filter((one) => one.startsWith(prefix)));
    const column = this.pick(...COLUMNS, ...(kind === 'append' ? [] : COUNTERS));
    // Eight bytes are a valid counter too.
    const value = `v${this.#values++}`.padEnd(8, '_');
    switch (kind) {
      case 'get':
      case 'delete':
        return { kind, row, ...this.some(2, { only: this.pick(column, column[0]!) }) };
      case 'increment':
        return { kind, row, column: this.pick(...COUNTERS), amount: 1 + this.int(9) };
      case 'replace':
        return { kind, row, column, value, ...this.some(2, { inFamily: true }) };
      default:
        return { kind, row, column, value };
    }
  }

  #write(): Step {
    if (this.#has.loads && this.oneIn(5)) return this.#load();
    if (!this.#has.transactions || !this.oneIn(3)) return this.#call();
    const target = this.some(2, { prefix: this.#prefix(), scans: true });
    const operations = this.list(7, () => this.#operation(IN_TRANSACTION, target.prefix));
    const exact = target.prefix !== undefined && this.#values % 3 > 0 && { exact: true as const };
    return { kind: 'transact', ...target, ...exact, ...this.#style(), operations };
  }

  #call(): Call {
    const haste = this.#has.haste && !this.oneIn(4) && { unawaited: true as const };
    return { ...this.#plainCall(), ...this.#style(), ...haste };
  }

  #plainCall(): Call {
    if (this.#has.batches && this.oneIn(3)) {
      const kinds = this.pick(BLIND, ALL);
      return { kind: 'batch', operations: this.list(7, () => this.#operation(kinds)) };
    }
    if (this.oneIn(10)) {
      const action = this.#operation([...BLIND, 'increment', 'append']);
      return { kind: 'checkAndMutate', column: this.pick(...COLUMNS, ...COUNTERS), action };
    }
    if (!this.oneIn(8)) return this.#operation(ALL);
    const kind = this.pick('mutateRow', 'mutateRows');
    const prefix = kind === 'mutateRow' ? this.pick(...this.#rows) : this.#prefix();
    // These calls keep HBase's rule, which agrees with the map's when the deletes come last.
    const kinds = this.list(3, () => this.pick(...BLIND))
      .sort()
      .reverse();
    return { kind, operations: kinds.map((one) => this.#operation([one], prefix)) };
  }

  #load(): LoadStep {
    const loads = this.list(2, () => this.list(4, () => this.#operation(BLIND)));
    if (this.oneIn(4)) {
      loads.push([
        {
          kind: 'put',
          row: 'c',
          column: 'f:a',
          value: `v${this.#values++}`.padEnd(8, '_'),
          size: SPILL_BYTES,
        },
      ]);
    }
    const isolation = this.pick('blind', 'blind', 'snapshot', 'serializable');
    // The others lock their rows when they are prepared.
    const meanwhile = isolation === 'blind' ? this.list(3, () => this.#call()).slice(1) : [];
    const ending = this.some(5, { onePhase: true, rollsBack: true });
    return { kind: 'load', loads, isolation, ...ending, ...this.#style(), meanwhile };
  }

  #burst(): Step {
    if (this.oneIn(3)) {
      const times = this.pick(10, 10, 30, 120);
      return { kind: 'burst', times, steps: this.list(2, () => this.#write()) };
    }
    const row = this.pick(...this.#rows);
    const write = this.#operation(['put', 'put', 'replace', 'increment', 'append'], row);
    const operations: RowOperation[] =
      write.kind === 'put' || this.oneIn(3) ? [{ kind: 'delete', row }, write] : [write];
    const calls: Call[] = this.oneIn(4) ? [{ kind: 'batch', operations }] : operations;
    const steps = calls.map((call): Call => ({ ...call, unawaited: true }));
    if (this.oneIn(4)) return { kind: 'burst', times: 400, spreads: true, steps };
    return { kind: 'burst', times: this.pick(20, 45, 60, 200), steps };
  }

  #reopens(): Step {
    return { kind: 'burst', times: this.pick(1, 1, 4), steps: [{ kind: 'reopen' }, this.#write()] };
  }

  #restore(): Step {
    const by = this.pick('backup', 'fork', 'overwrite');
    return { kind: 'restore', by, lost: this.#steps(3) };
  }

  #crash(): Step {
    const crash: Step = this.oneIn(4)
      ? { kind: 'event', event: { kind: this.pick('crash', 'handOver') } }
      : { kind: 'kill' };
    if (!this.#has.loads) return crash;
    const { loads, isolation, meanwhile } = this.#load();
    return { kind: 'load', loads, isolation, meanwhile: [...meanwhile, crash] };
  }
}
