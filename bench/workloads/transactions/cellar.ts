/** Cellar with declared tables: one for each kind of record, or one for all of a warehouse. */
import type * as Cellar from '../../../src/index.ts';
import { importCellar } from '../embedded/stores/cellar.ts';
import { HOT_ACCOUNT, LEDGER, TPCC } from './books.ts';
import type { Fields, Key, TableName, TableShape } from './books.ts';
import { headKeys, orderWrites, paymentWrites } from './store.ts';
import type { BooksStore, Heads, OpenBooks, Writes } from './store.ts';

type Library = typeof Cellar;
type Target = Key | { readonly prefix: Key };
type Found = { readonly row: Key; readonly values: Fields };

/** The parts of a typed table that are used here. Its fields are known only at run time. */
interface View {
  get(key: Key): Promise<Fields | null>;
  getMany(keys: Key[]): Promise<(Fields | null)[]>;
  put(key: Key, fields: object): unknown;
  update(key: Key, changes: object): Promise<unknown>;
  increment(key: Key, amounts: object): Promise<unknown>;
}

interface Table extends View {
  scan(): { toArray(): Promise<Found[]> };
  index(name: 'by'): { scan(range: object): { toArray(): Promise<Found[]> } };
  within(
    tx: Cellar.WideTransaction,
  ): View & { index(name: 'by'): { scan(range: object): Promise<Found[]> } };
  transact(target: Target, work: (tx: View) => Promise<boolean>): Promise<{ value: boolean }>;
}

async function declare(
  { declareTable, orderedKey, required, codecs }: Library,
  db: Cellar.StoreConnection,
  name: string,
  { keyParts, fields, index }: TableShape,
  isRequired = true,
): Promise<Table> {
  const fieldOf = (codec: Cellar.Codec<unknown>) => (isRequired ? required(codec) : codec);
  const declaration = {
    name,
    key: orderedKey('int', ...Array<'int'>(keyParts - 1).fill('int')),
    fields: Object.fromEntries(
      Object.entries(fields).map(([field, type]) => [field, fieldOf(codecs[type])]),
    ),
    indexes: index === undefined ? {} : { by: { on: [index.on], unique: index.unique } },
  };
  return (await declareTable(db, declaration as never)) as unknown as Table;
}

const valueOf = ({ value }: { value: boolean }): boolean => value;
const isFound = (record: Fields | null): record is Fields => record !== null;

async function byWideTransactions(
  library: Library,
  db: Cellar.StoreConnection,
  shapes: Record<string, TableShape>,
): Promise<BooksStore> {
  const tables = {} as Record<TableName, Table>;
  for (const [name, shape] of Object.entries(shapes))
    tables[name as TableName] = await declare(library, db, name, shape);
  const transact = (work: (tx: Cellar.WideTransaction) => Promise<boolean>): Promise<boolean> =>
    db.transact(work).then(valueOf);
  const readHeads = (tx: Cellar.WideTransaction, customer: Key): Promise<Heads> =>
    Promise.all(
      headKeys(customer).map(([name, key]) => tables[name].within(tx).get(key)),
    ) as Promise<never>;
  const write = async (tx: Cellar.WideTransaction, { inserts, updates }: Writes): Promise<true> => {
    for (const [name, key, changes] of updates) await tables[name].within(tx).update(key, changes);
    for (const [name, key, fields] of inserts) tables[name].within(tx).put(key, fields);
    return true;
  };
  return {
    load: async ([name, key, fields]) =>
      tables[name].put(
        key,
        name === 'accounts' ? { ...fields, balance: BigInt(fields['balance']!) } : fields,
      ),
    readAll: async (name) => (await tables[name].scan().toArray()).map(({ values }) => values),
    enter: ({ id, reference, payer, amount }) =>
      transact(async (tx) => {
        const [accounts, entries] = [tables.accounts.within(tx), tables.entries.within(tx)];
        if ((await entries.index('by').scan({ prefix: [reference] })).length > 0) return false;
        const balance = BigInt((await accounts.get([payer]))!['balance']!);
        await accounts.update([payer], { balance: balance - BigInt(amount) });
        await accounts.increment([HOT_ACCOUNT], { balance: amount });
        entries.put([id], { reference, payer, amount });
        return true;
      }),
    order: (order) =>
      transact(async (tx) => {
        const { customer, lines } = order;
        const items = await tables.items.within(tx).getMany(lines.map(({ item }) => [item]));
        if (!items.every(isFound)) return false;
        const [heads, stock] = await Promise.all([
          readHeads(tx, customer),
          tables.stock.within(tx).getMany(lines.map(({ item }) => [customer[0]!, item])),
        ]);
        return write(tx, orderWrites(order, heads, items, stock as Fields[]));
      }),
    pay: ({ customer, last, amount }) =>
      transact(async (tx) => {
        const key =
          last === null
            ? customer
            : (
                await tables.customers
                  .within(tx)
                  .index('by')
                  .scan({ prefix: [last] })
              )[1]!.row;
        return write(tx, paymentWrites(key, amount, await readHeads(tx, key)));
      }),
    close: () => db.close(),
  };
}

const KINDS = Object.keys(TPCC);

/** Returns the key in the one table: the warehouse, the kind of record, and three more parts. */
const sharedKey = (name: TableName, [warehouse, a = 0, b = 0, c = 0]: Key): Key => [
  warehouse!,
  KINDS.indexOf(name),
  a,
  b,
  c,
];

/**
 * A prefix transaction has one table, so the kinds of record share it and no field is required. The
 * items, which never change, and the index are read before the transaction.
 */
async function byPrefixTransactions(
  library: Library,
  db: Cellar.StoreConnection,
  targetOf: (prefix: Key) => Target,
): Promise<BooksStore> {
  const fields = Object.fromEntries(
    Object.values<TableShape>(TPCC).flatMap((one) => Object.entries(one.fields)),
  );
  const shop = await declare(
    library,
    db,
    'shop',
    { ...TPCC.customers, keyParts: 5, fields },
    false,
  );
  const itemTable = await declare(library, db, 'items', TPCC.items);
  const headRows = (customer: Key): Key[] =>
    headKeys(customer).map(([name, key]) => sharedKey(name, key));
  const write = (tx: View, { inserts, updates }: Writes): true => {
    for (const [name, key, values] of [...updates, ...inserts])
      tx.put(sharedKey(name, key), values);
    return true;
  };
  return {
    load: async ([name, key, values]) =>
      name === 'items' ? itemTable.put(key, values) : shop.put(sharedKey(name, key), values),
    readAll: async (name) =>
      (await shop.scan().toArray())
        .filter(({ row }) => KINDS[row[1]!] === name)
        .map(({ values }) => values),
    enter: () =>
      Promise.reject(new Error('the ledger reads an index, which a prefix transaction cannot')),
    async order(order) {
      const { customer, lines } = order;
      const items = await itemTable.getMany(lines.map(({ item }) => [item]));
      if (!items.every(isFound)) return false;
      const stockRows = lines.map(({ item }) => sharedKey('stock', [customer[0]!, item]));
      const work = async (tx: View): Promise<boolean> => {
        const found = (await tx.getMany([...headRows(customer), ...stockRows])) as Fields[];
        return write(
          tx,
          orderWrites(order, [found[0]!, found[1]!, found[2]!], items, found.slice(3)),
        );
      };
      return shop.transact(targetOf([customer[0]!]), work).then(valueOf);
    },
    async pay({ customer, last, amount }) {
      const named =
        last === null
          ? null
          : await shop
              .index('by')
              .scan({ prefix: [last] })
              .toArray();
      const key = named === null ? customer : customer.with(2, named[1]!.row[3]!);
      const work = async (tx: View): Promise<boolean> =>
        write(tx, paymentWrites(key, amount, (await tx.getMany(headRows(key))) as never));
      return shop.transact(targetOf([key[0]!]), work).then(valueOf);
    },
    close: () => db.close(),
  };
}

/** Returns the books in an open store, which their `close` closes. */
export const booksInCellar = (
  books: Parameters<OpenBooks>[0],
  library: Library,
  db: Cellar.StoreConnection,
): Promise<BooksStore> =>
  books === 'tpcc-prefix' || books === 'tpcc-prefix-exact'
    ? byPrefixTransactions(library, db, (prefix) => (books === 'tpcc-prefix' ? prefix : { prefix }))
    : byWideTransactions(library, db, books === 'ledger' ? LEDGER : TPCC);

export const cellar: OpenBooks = async (books, { dir, dist }) => {
  const library = await importCellar<Library>(dist);
  return booksInCellar(books, library, await library.open(dir));
};
