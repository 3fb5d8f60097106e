/** The stack of a failed write reaches the program's own function, on every connection. */
import { describe, expect, test } from 'vitest';
import { codecs, declareTable } from '../../../src/index.ts';
import { WAYS, reach } from '../../support/ways.ts';

const taken = { email: 'taken' };
const WRITES = {
  put: ({ users }) => users.put('new', taken),
  update: ({ users }) => users.update('b', taken),
  replace: ({ users }) => users.replace('b', taken),
  batch: ({ users }) => users.batch([{ put: 'new', values: taken }], { throwOnError: true }),
  'put of an expiring record': ({ sessions }) => sessions.put('new', taken),
  transaction: ({ db, users }) => db.transact(async (tx) => users.within(tx).put('new', taken)),
  'put into no family': ({ db }) => db.table('t').put('a', { 'none:q': 'v' }),
  'increment of text': ({ db }) => db.table('users').increment('a', { 'd:email': 1 }),
};

describe.each(WAYS)('%s', (way) => {
  test('a failed write names its caller, and leaves the limit of stacks as it was', async () => {
    const db = await reach(way);
    const [fields, limit] = [{ email: codecs.text }, Error.stackTraceLimit];
    const shape = { fields, indexes: { byEmail: { on: ['email'], unique: true } } };
    const users = await declareTable(db, { name: 'users', ...shape });
    const sessions = await declareTable(db, { name: 's', expiry: 'record', ttl: '1m', ...shape });
    await Promise.all([users.put('a', taken), users.put('b', { email: 'b' })]);
    await sessions.put('a', taken);
    const nameless = [];
    // Vitest raises the limit, and a program has V8's default.
    Error.stackTraceLimit = 10;
    try {
      for (const [name, write] of Object.entries(WRITES)) {
        const registerUser = async () => void (await write({ db, users, sessions }));
        const { stack } = await registerUser().catch((error) => error);
        if (!stack.includes('registerUser')) nameless.push(name);
      }
      expect(Error.stackTraceLimit).toBe(10);
    } finally {
      Error.stackTraceLimit = limit;
    }
    expect(nameless).toEqual([]);
  });
});
