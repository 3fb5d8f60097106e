/** A second table of the theme `cron`, whose declaration changes from deploy to deploy. */
import { isDeepStrictEqual } from 'node:util';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { codecs, declareTable, mapOf, orderedKey, withDefault } from '../../../../src/index.ts';
import { check } from '../world.ts';
import type { Shop } from './shop.ts';

const FIRST = { fields: 0, maps: 0, index: 0, days: 20, hasParts: false };
const INDEXES = [{}, { byItem: { on: ['item'], unique: true } }, { both: { on: ['n', 'item'] } }];

type Version = typeof FIRST;

function declare(db: StoreConnection, { fields, maps, index, days, hasParts }: Version) {
  const numbered = (count: number, entry: (i: number) => [string, unknown]) =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => entry(i)));
  return declareTable(db, {
    name: 'carts',
    ...(hasParts && { key: orderedKey('text', 'int') }),
    fields: {
      item: codecs.text,
      n: codecs.int,
      ...numbered(fields, (i) => [`f${i}`, i % 2 ? codecs.int : withDefault(codecs.int, i)]),
      ...numbered(maps, (i) => [`m${i}`, mapOf(codecs.int)]),
    },
    indexes: INDEXES[index],
    expiry: 'value',
    ttl: `${days}d`,
  });
}

/** Returns what the standby must share with its source. Each build gives an index a new id. */
async function schemaOf(db: StoreConnection) {
  const { attributes, families } = await db.admin.describeTable('carts');
  const withoutIds = (name: string, value: unknown) => (name === 'id' ? undefined : value);
  const records = families.filter(({ name }) => !name.startsWith('_x'));
  return [
    { ...attributes, CELLAR_TYPES: JSON.parse(attributes['CELLAR_TYPES']!, withoutIds) },
    records.map(({ name, attributes: own }) => [name, own['TTL']]),
  ];
}

export class Carts {
  readonly #shop: Shop;
  #versions = [{ tso: 0n, version: FIRST }];
  #values = 0;

  constructor(shop: Shop) {
    this.#shop = shop;
  }

  get #version() {
    return this.#versions.at(-1)!.version;
  }

  rewind(tso: bigint) {
    this.#versions = this.#versions.filter((one) => one.tso <= tso);
  }

  /** Deploys the next version, and writes with it. Returns whether that may end a chain of exports. */
  async deploy() {
    const shop = this.#shop;
    const { db, site } = shop;
    const old = this.#version;
    const change = shop.pick([
      { fields: old.fields + 1 },
      { maps: old.maps + 1 },
      { index: (old.index + 1) % INDEXES.length },
      { days: shop.pick([3, 10, 20, 60]) },
      { hasParts: !old.hasParts },
    ]);
    site.journal.note(() => `  deploy ${JSON.stringify(change)}`);
    const version = { ...old, ...change };
    const running = await declare(db, old);
    if ('index' in change) for (const name in INDEXES[old.index]) await running.dropIndex(name);
    if ('hasParts' in change) {
      await db.admin.disableTable('carts');
      await db.admin.dropTable('carts');
    }
    const table = await declare(db, version);
    const n = ++this.#values;
    const row = `c${site.random.int(4)}`;
    const tso = await table.replace(version.hasParts ? [row, 1] : row, {
      item: `i${n}`,
      n,
      ...(version.fields > 0 && { [`f${version.fields - 1}`]: n }),
      ...(version.maps > 0 && { [`m${version.maps - 1}`]: { tea: n } }),
    });
    this.#versions.push({ tso, version });
    return 'hasParts' in change || version.days > old.days;
  }

  /** Compares the standby with the source, which has not changed this table since its last export. */
  async expectEqual(copy: StoreConnection) {
    const { db } = this.#shop;
    if (!(await db.admin.tableExists('carts'))) return;
    const [wanted, found] = [await schemaOf(db), await schemaOf(copy)];
    const schemas = `${JSON.stringify(found)}, not ${JSON.stringify(wanted)}`;
    check(isDeepStrictEqual(found, wanted), `the standby has the schema ${schemas}`);
    const read = async (store: StoreConnection) => {
      const table = await declare(store, this.#version);
      const [index] = Object.keys(INDEXES[this.#version.index]!);
      const scans = [table.scan(), ...(index === undefined ? [] : [table.index(index).scan()])];
      const records = (await Promise.all(scans.map((scan) => scan.toArray()))).flat();
      return JSON.stringify(records.map(({ row, values }) => [row, values]));
    };
    const [rows, copied] = [await read(db), await read(copy)];
    check(copied === rows, `the standby has the carts ${copied}, not ${rows}`);
  }
}
