/** A pin takes its TSO when it is called. Reads through an index over a connection rely on that. */
import { expect, test } from 'vitest';
import { open } from '../../../../../src/index.ts';
import { simEnv } from '../../../../../src/io/index.ts';
import { SMALL } from '../../../../support/transactions.ts';

test.each([0, 60_000])('a pin lacks a write that is called after it, %i ms later', (idleMs) => {
  const env = simEnv({ seed: 1 });
  const life = async () => {
    await using db = await open('/store', { ...SMALL, env });
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.table('t').put('a', { 'f:q': 'before' });
    // The oracle's window ends meanwhile, so the pin must wait for the disk.
    await env.timers.sleep(idleMs);
    const [pin] = await Promise.all([db.snapshot(), db.table('t').put('a', { 'f:q': 'after' })]);
    expect((await pin.table('t').get('a'))!.text('f:q')).toBe('before');
    await pin.release();
  };
  return env.drive(life());
});
