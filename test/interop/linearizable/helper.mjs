// Makes the transactions that linearizable.mjs asks for, on its own connection to the shared folder.
// Those that it is asked for together form a group.
import { openShared } from '../../../dist/bundle/library.js';

const [folder, options] = process.argv.slice(2);
const db = await openShared(folder, { ...JSON.parse(options), localReads: 'eager' });
const COLUMN = 'f:q';

const WORKS = {
  async addInTx(table, row) {
    const sum = Number((await table.increment(row, { [COLUMN]: 1 }))[COLUMN]);
    return { was: sum - 1, wrote: sum };
  },
  readInTx: async (table, row) => ({ was: Number((await table.get(row)).int64(COLUMN)) }),
};

async function answer({ id, kind, row }) {
  if (kind === 'close') await db.close();
  const { value } =
    kind === 'close'
      ? { value: db.localTransactionCount }
      : await db.transact((tx) => WORKS[kind](tx.table('t'), row));
  process.send({ id, value });
}

process.on('message', (message) => void answer(message)).send('open');
