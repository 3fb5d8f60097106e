/** Carries out the turns of the part `level` on one implementation of Level, and checks the keys. */
import { deepEqual } from 'node:assert/strict';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { loadPeer } from '../../harness/common/peers.ts';
import type { LevelWrite, Sample, Turn } from '../../harness/run/plan.ts';
import type { StoreOptions } from '../embedded/store.ts';
import { importCellar } from '../embedded/stores/cellar.ts';
import { rate, together } from '../embedded/turns.ts';
import { KEYS_PER_FACT } from './workloads.ts';

interface Level {
  open(): Promise<void>;
  batch(): {
    put(key: string, value: string): unknown;
    del(key: string): unknown;
    write(): Promise<void>;
  };
  clear(): Promise<void>;
  keys(): { all(): Promise<string[]> };
  close(): Promise<void>;
}
type LevelClass = new (dir: string) => Level;
type Batches = Exclude<LevelWrite, { type: 'clear' }>;

/** Each returns a class, which is used with its default options. */
export const LEVEL_STORES: Readonly<Record<string, (dist: string) => Promise<LevelClass>>> = {
  cellar: async (dist) =>
    (await importCellar<{ CellarLevel: LevelClass }>(dist, 'level')).CellarLevel,
  'classic-level': async () => loadPeer<{ ClassicLevel: LevelClass }>('classic-level').ClassicLevel,
};

const ORDERS = ['spog', 'ogsp', 'gspo', 'ospg', 'pogs', 'gpos'];
const LOAD: Batches = { type: 'put', facts: 100, callers: 1 };

/** Returns a fact's subject, predicate, object and graph in each order. A subject has four facts. */
function keysOf(fact: number): string[] {
  const numbers: Readonly<Record<string, number | string>> = {
    s: String(fact >> 2).padStart(9, '0'),
    p: fact % 4,
    o: Math.imul(fact, 0x9e3779b1) >>> 12,
    g: 0,
  };
  const term = (kind: string): string => `http://example.org/${kind}/${numbers[kind]}\0`;
  return ORDERS.map((order) => `${order}\0${order.split('').map(term).join('')}`);
}

export class LevelDriver {
  readonly #Level: LevelClass;
  readonly #dir: string;
  readonly #keys: readonly string[];

  constructor(Level: LevelClass, { dir, layout }: StoreOptions) {
    this.#Level = Level;
    this.#dir = path.join(dir, 'level');
    this.#keys = Array.from({ length: layout.rows }, (_, fact) => keysOf(fact)).flat();
  }

  /**
   * Returns the rate of keys in a new database. The time includes the close and the next open, since
   * Cellar flushes in the one and classic-level in the other. Throws if the database then has other
   * keys than it should.
   */
  async take(turn: Turn): Promise<Sample> {
    if (turn.kind !== 'level') throw new Error(`Level has no turn of kind ${turn.kind}`);
    const { write } = turn;
    const db = new this.#Level(this.#dir);
    await db.open();
    if (write.type !== 'put') {
      await this.#writeBatches(db, LOAD);
      await db.close();
      await db.open();
    }
    const sample = await rate(async () => {
      await (write.type === 'clear' ? db.clear() : this.#writeBatches(db, write));
      await db.close();
      await db.open();
      return this.#keys.length;
    });
    deepEqual(await db.keys().all(), write.type === 'put' ? this.#keys.toSorted() : []);
    await db.close();
    rmSync(this.#dir, { recursive: true });
    return sample;
  }

  /** Each turn closes its own database. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  #writeBatches(db: Level, { type, facts, callers }: Batches): Promise<void> {
    let next = 0;
    return together(callers, async () => {
      while (next < this.#keys.length) {
        const batch = db.batch();
        for (const key of this.#keys.slice(next, (next += facts * KEYS_PER_FACT))) {
          if (type === 'put') batch.put(key, '');
          else batch.del(key);
        }
        await batch.write();
      }
    });
  }
}
