/** Listing and describing tables over HTTP. */
import { expect, test } from 'vitest';
import { served } from './served.ts';

test('tables are listed, by namespace and by pattern', async () => {
  const { connection, send } = await served();
  await connection.admin.createNamespace('shop');
  await connection.admin.createTable({ name: 'shop:orders', families: ['d'], SPLITS: ['m'] });
  await connection.admin.disableTable('shop:orders');
  const t = { name: 't', enabled: true, families: ['f', 'g'], regions: 1 };
  const orders = { name: 'shop:orders', enabled: false, families: ['d'], regions: 2 };
  const list = async (query: string) => (await send('GET', `/api/tables${query}`))['tables'];
  expect(new Set((await list('')) as object[])).toEqual(new Set([t, orders]));
  expect(await list('?namespace=shop')).toEqual([orders]);
  expect(await list('?pattern=t')).toEqual([t]);
  expect(await send('GET', '/api/tables?pattern=(')).toMatchObject({ code: 400 });
  expect(await send('GET', '/api/tables?server_id=other')).toMatchObject({ code: 421 });
});

test('a table is described', async () => {
  const { connection, send } = await served();
  const name = 'long'.repeat(40);
  const families = [{ name: 'd', VERSIONS: 3 }];
  await connection.admin.createTable({ name, families, SPLITS: ['m'], READONLY: 'true' });
  expect(await send('GET', `/api/tables/default%3A${name}`)).toMatchObject({
    code: 200,
    name,
    enabled: true,
    attributes: { READONLY: 'true' },
    families: [{ name: 'd', attributes: { VERSIONS: '3' } }],
    start_keys: ['', 'bQ=='],
    server_id: connection.transactions.serverId,
  });
  expect(await send('GET', '/api/tables/u')).toMatchObject({ code: 404, error: 'TABLE_NOT_FOUND' });
});
