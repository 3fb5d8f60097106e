/**
 * A store for express-session. Cellar removes each session when its cookie expires.
 *
 *     const store = await openSessionStore(await openShared('app.db'));
 *     app.use(session({ store, secret, resave: false, saveUninitialized: false }));
 */
import { callbackify } from 'node:util';
import { RecordNotFoundException, codecs, declareTable, required } from 'cellardb';
import session from 'express-session';

/** A cookie that ends with its browser has no time, so its session gets a day. */
const DAY_MS = 86_400_000;
const lifeOf = ({ cookie }) => ({
  ttl: cookie.expires ? Math.max(1, new Date(cookie.expires).getTime() - Date.now()) : DAY_MS,
});

export async function openSessionStore(db, name = 'sessions') {
  const fields = { json: required(codecs.text) };
  const table = await declareTable(db, { name, fields, expiry: 'record', ttl: '1d' });
  const methods = {
    get: async (id) => JSON.parse((await table.get(id))?.json ?? 'null'),
    set: async (id, data) =>
      void (await table.put(id, { json: JSON.stringify(data) }, lifeOf(data))),
    destroy: async (id) => void (await table.delete(id)),
    // Unlike a put, an update cannot revive a session that another request has just destroyed.
    async touch(id, data) {
      await table.update(id, {}, lifeOf(data)).catch((error) => {
        if (!(error instanceof RecordNotFoundException)) throw error;
      });
    },
  };
  const store = new session.Store();
  for (const [method, run] of Object.entries(methods)) {
    // An application may leave the callback out, as in `request.session.destroy()`.
    store[method] = (...args) =>
      callbackify(run)(...args.slice(0, run.length), args[run.length] ?? (() => {}));
  }
  return store;
}
