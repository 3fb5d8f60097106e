/** Parameters that a route does not read are named in its answer. */
import { expect, test } from 'vitest';
import { ROUTES } from '../../../../src/server/http/routes.ts';
import { served } from './served.ts';

const unknown = (name: string, where: string) =>
  `unknown parameter '${name}' in ${where} was ignored`;

test('every route names an unknown parameter of the query', async () => {
  const { send } = await served();
  for (const route of Object.keys(ROUTES).filter((name) => !/ \/($|console|metrics)/.test(name))) {
    const [method, path] = route.replace(':table', 'absent').split(' ');
    const body = method === 'GET' ? undefined : {};
    const answer = await send(method!, `${path}?nonsense=1&from_tso=x`, body);
    expect(answer['warnings'], route).toContain(unknown('nonsense', 'the query'));
  }
});

test('members of a body, of its objects and of its items are named, and the request runs', async () => {
  const { send } = await served();
  const post = (name: string, body: object) => send('POST', `/api/transaction/${name}`, body);
  expect(await post('begin', { label: 'a', timout: 5 })).toMatchObject({
    state: 'OPEN',
    warnings: [unknown('timout', 'the body')],
  });
  expect(await post('begin', { label: 'b', timeout: 5 })).not.toHaveProperty('warnings');
  expect(await post('prepare', { label: 'a', expect: { row: 1 } })).toMatchObject({
    warnings: [unknown('row', "'expect'")],
  });
  expect(await post('rollback', { items: [{ label: 'b', tomb: true }] })).toMatchObject({
    items: [{ state: 'ABORTED' }],
    warnings: [unknown('tomb', 'an item')],
  });
});

test('answers that are not one JSON object', async () => {
  const { url } = await served();
  const cells = await fetch(`${url}/api/tables/t/cells`, { method: 'POST', body: '{"x":1}' });
  expect(JSON.parse(cells.headers.get('x-warnings')!)).toEqual([unknown('x', 'the body')]);
  const metrics = await fetch(`${url}/metrics?%C3%A9%0A=1`);
  expect(JSON.parse(metrics.headers.get('x-warnings')!)).toEqual([unknown('?\n', 'the query')]);
  expect(await metrics.text()).not.toContain('unknown parameter');
  const feed = await (await fetch(`${url}/api/changes?tabel=t`)).text();
  expect(JSON.parse(feed.trim().split('\n').at(-1)!).warnings).toEqual([
    unknown('tabel', 'the query'),
  ]);
});
