// One test file of a shop with four tables, three indexes and 200 seeded records. It is CommonJS
// because all three runners load that as it is. main.ts copies it into a scratch project.
'use strict';
const { deepEqual, equal, rejects } = require('node:assert');

/**
 * @typedef {Record<string, (...values: any[]) => Promise<any>>} Shop
 * @typedef {Record<'beforeAll' | 'beforeEach' | 'afterAll' | 'test', Function>} Runner
 */

const HOUR_MS = 3_600_000;
/** @type {<T>(length: number, make: (i: number) => T) => T[]} */
const list = (length, make) => Array.from({ length }, (_, i) => make(i));
const SEED = {
  users: list(50, (i) => [`u${i}`, { email: `u${i}@example.org`, balance: 1000 }]),
  products: list(50, (i) => [`p${i}`, { category: `c${i % 5}`, price: 10 + i, stock: 5 }]),
  orders: list(100, (i) => [
    [`u${i % 50}`, i],
    { product: `p${i % 50}`, status: i % 4 ? 'paid' : 'open' },
  ]),
};

/** @type {(runner: Runner) => () => Shop} */
function cellar(runner) {
  const { codecs, declareTable, orderedKey, required } = require('cellardb');
  const { TestClock, storeFixture } = require('cellardb/testing');
  const [text, int, clock] = [required(codecs.text), required(codecs.int), new TestClock()];
  /** @type {(db: import('../../../src/index.ts').StoreConnection) => Promise<Shop>} */
  const setUp = async (db) => {
    const users = await declareTable(db, {
      name: 'users',
      fields: { email: text, balance: int },
      indexes: { byEmail: { on: ['email'], unique: true } },
    });
    const products = await declareTable(db, {
      name: 'products',
      fields: { category: text, price: int, stock: int },
      indexes: { byCategory: { on: ['category', 'price'] } },
    });
    const orders = await declareTable(db, {
      name: 'orders',
      key: orderedKey('text', 'int'),
      fields: { product: text, status: text },
      indexes: { byStatus: { on: ['status'] } },
    });
    const expiring = { expiry: 'record', ttl: '1h' };
    const sessions = await declareTable(db, {
      name: 'sessions',
      fields: { user: text },
      ...expiring,
    });
    for (const [name, table] of Object.entries({ users, products, orders })) {
      await table.batch(SEED[name].map(([put, values]) => ({ put, values })));
    }
    return {
      register: (id, email) => users.put(id, { email, balance: 0 }),
      changeEmail: (id, email) => users.update(id, { email }),
      remove: (id) => users.delete(id),
      countUsers: () => users.count(),
      balance: async (id) => (await users.get(id))?.balance,
      stock: async (id) => (await products.get(id)).stock,
      byEmail: async (email) => (await users.index('byEmail').get([email]))?.row,
      cheapest: async (category) => {
        const page = await products.index('byCategory').page({ prefix: [category], limit: 3 });
        return page.records.map(({ row }) => row);
      },
      ordersOf: async (id) =>
        (await orders.scan({ prefix: [id] }).toArray()).map(({ row }) => row[1]),
      countOpen: () => orders.index('byStatus').count({ prefix: ['open'] }),
      pay: (id, order) => orders.update([id, order], { status: 'paid' }),
      buy: (id, product, count) =>
        db.transact(async (tx) => {
          const { price, stock } = await products.within(tx).get(product);
          const { balance } = await users.within(tx).get(id);
          await users.within(tx).update(id, { balance: balance - count * price });
          if (stock < count) throw new Error('out of stock');
          await products.within(tx).update(product, { stock: stock - count });
          orders.within(tx).put([id, 500], { product, status: 'open' });
        }),
      logIn: (user) => sessions.put('token', { user }),
      renew: () => sessions.update('token', {}, { ttl: HOUR_MS }),
      who: async () => (await sessions.get('token'))?.user,
      wait: async (hours) => clock.advance(hours * HOUR_MS),
    };
  };
  const store = storeFixture(runner, { clock, setUp });
  return () => store.value;
}

const SCHEMA = `
CREATE TABLE users (id TEXT PRIMARY KEY, email TEXT NOT NULL UNIQUE, balance INT NOT NULL);
CREATE TABLE products (id TEXT PRIMARY KEY, category TEXT NOT NULL, price INT NOT NULL, stock INT NOT NULL);
CREATE INDEX by_category ON products (category, price);
CREATE TABLE orders (user TEXT, id INT, product TEXT NOT NULL, status TEXT NOT NULL, PRIMARY KEY (user, id));
CREATE INDEX by_status ON orders (status);
CREATE TABLE sessions (token TEXT PRIMARY KEY, user TEXT NOT NULL, ends INT NOT NULL)`;

/**
 * Each test opens a copy of the seeded database, which is SQLite's quickest reset.
 * @type {(runner: Runner) => () => Shop}
 */
function sqlite({ beforeAll, beforeEach }) {
  const Database = require('better-sqlite3');
  let [db, image, nowMs] = [null, null, 0];
  beforeAll(() => {
    db = new Database(':memory:').exec(SCHEMA);
    for (const [name, records] of Object.entries(SEED)) {
      const rows = records.map(([key, values]) => [key, Object.values(values)].flat());
      const insert = db.prepare(`INSERT INTO ${name} VALUES (${rows[0].map(() => '?').join()})`);
      db.transaction(() => rows.forEach((row) => insert.run(row)))();
    }
    image = db.serialize();
  });
  beforeEach(() => {
    db.close();
    db = new Database(image);
  });
  /** @type {(sql: string, ...values: unknown[]) => { changes: number }} */
  const run = (sql, ...values) => db.prepare(sql).run(values);
  /** @type {(sql: string, ...values: unknown[]) => unknown[]} */
  const all = (sql, ...values) => db.prepare(sql).pluck().all(values);
  /** @type {(id: string, product: string, count: number) => void} */
  const buy = (id, product, count) => {
    const [price] = all('SELECT price FROM products WHERE id = ?', product);
    run('UPDATE users SET balance = balance - ? WHERE id = ?', count * price, id);
    const taking = 'UPDATE products SET stock = stock - ? WHERE id = ? AND stock >= ?';
    if (run(taking, count, product, count).changes === 0) throw new Error('out of stock');
    run("INSERT INTO orders VALUES (?, 500, ?, 'open')", id, product);
  };
  /** @type {Shop} */
  const shop = {
    register: async (id, email) => run('INSERT INTO users VALUES (?, ?, 0)', id, email),
    changeEmail: async (id, email) => run('UPDATE users SET email = ? WHERE id = ?', email, id),
    remove: async (id) => run('DELETE FROM users WHERE id = ?', id),
    countUsers: async () => all('SELECT count(*) FROM users')[0],
    balance: async (id) => all('SELECT balance FROM users WHERE id = ?', id)[0],
    stock: async (id) => all('SELECT stock FROM products WHERE id = ?', id)[0],
    byEmail: async (email) => all('SELECT id FROM users WHERE email = ?', email)[0],
    cheapest: async (category) =>
      all('SELECT id FROM products WHERE category = ? ORDER BY price LIMIT 3', category),
    ordersOf: async (id) => all('SELECT id FROM orders WHERE user = ? ORDER BY id', id),
    countOpen: async () => all("SELECT count(*) FROM orders WHERE status = 'open'")[0],
    pay: async (id, order) =>
      run("UPDATE orders SET status = 'paid' WHERE user = ? AND id = ?", id, order),
    buy: async (...values) => db.transaction(buy)(...values),
    logIn: async (user) =>
      run("INSERT INTO sessions VALUES ('token', ?, ?)", user, nowMs + HOUR_MS),
    renew: async () => run('UPDATE sessions SET ends = ?', nowMs + HOUR_MS),
    who: async () => all('SELECT user FROM sessions WHERE ends > ?', nowMs)[0],
    wait: async (hours) => (nowMs += hours * HOUR_MS),
  };
  return () => shop;
}

/** @type {Record<string, (shop: Shop) => Promise<void>>} */
const TESTS = {
  counts: async (shop) => deepEqual([await shop.countUsers(), await shop.countOpen()], [50, 25]),
  'a lookup by email': async (shop) => equal(await shop.byEmail('u3@example.org'), 'u3'),
  'a page of an index': async (shop) => deepEqual(await shop.cheapest('c1'), ['p1', 'p6', 'p11']),
  'a scan of a prefix': async (shop) => deepEqual(await shop.ordersOf('u3'), [3, 53]),
  async 'a new user'(shop) {
    await shop.register('new', 'new@example.org');
    equal(await shop.balance('new'), 0);
  },
  async 'a duplicate'(shop) {
    await rejects(shop.register('twin', 'u3@example.org'));
    equal(await shop.balance('twin'), undefined);
  },
  async 'a changed email'(shop) {
    await shop.changeEmail('u3', 'x@example.org');
    equal(await shop.byEmail('x@example.org'), 'u3');
    equal(await shop.byEmail('u3@example.org'), undefined);
  },
  async 'a freed email'(shop) {
    await shop.remove('u3');
    await shop.register('heir', 'u3@example.org');
    equal(await shop.countUsers(), 50);
  },
  async 'a payment'(shop) {
    await shop.pay('u0', 0);
    equal(await shop.countOpen(), 24);
  },
  async 'a purchase'(shop) {
    await shop.buy('u3', 'p3', 2);
    deepEqual([await shop.stock('p3'), await shop.balance('u3')], [3, 974]);
    deepEqual(await shop.ordersOf('u3'), [3, 53, 500]);
  },
  async 'a refused purchase'(shop) {
    await rejects(shop.buy('u3', 'p3', 6), /out of stock/);
    equal(await shop.balance('u3'), 1000);
  },
  async 'concurrent purchases'(shop) {
    const outcomes = await Promise.allSettled(list(8, (i) => shop.buy(`u${i}`, 'p3', 1)));
    equal(outcomes.filter(({ status }) => status === 'rejected').length, 3);
    equal(await shop.stock('p3'), 0);
  },
  async 'a session'(shop) {
    await shop.logIn('u3');
    await shop.wait(0.75);
    equal(await shop.who(), 'u3');
  },
  async 'an expired session'(shop) {
    await shop.logIn('u3');
    await shop.wait(1.25);
    equal(await shop.who(), undefined);
  },
  async 'a renewed session'(shop) {
    await shop.logIn('u3');
    await shop.wait(0.75);
    await shop.renew();
    await shop.wait(0.75);
    equal(await shop.who(), 'u3');
  },
};

/** @type {(store: 'cellar' | 'sqlite', runner: Runner) => void} */
exports.declareTests = (store, runner) => {
  const shop = { cellar, sqlite }[store](runner);
  for (const [name, check] of Object.entries(TESTS)) runner.test(name, () => check(shop()));
};
