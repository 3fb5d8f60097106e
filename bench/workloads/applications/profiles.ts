/** Records that expire. The peers have no TTL, so they store a deadline, which each read checks. */
import type * as Cellar from '../../../src/index.ts';
import type { groupWrites, openSqlite } from '../embedded/stores/sqlite.ts';
import { PROFILE_TTL_DAYS, type Lmdb, type Person, type Profile, type Records } from './store.ts';

type Fields = { readonly [Name in keyof Person]: Cellar.Codec<Person[Name]> };

const deadline = (): number => Date.now() + PROFILE_TTL_DAYS * 86_400_000;

/** Returns Cellar's table of profiles, given the fields of a person. */
export function declareProfiles(
  { declareTable, required }: typeof Cellar,
  db: Cellar.PortableConnection,
  fields: Fields,
) {
  const { name, visits, active } = fields;
  return declareTable(db, {
    name: 't',
    expiry: 'record',
    ttl: `${PROFILE_TTL_DAYS}d`,
    fields: { ...fields, name: required(name), visits: required(visits), active: required(active) },
  });
}

/** Returns profiles whose deadline is one more property of the stored object. */
export function profilesInLmdb(db: Lmdb): Records {
  type Stored = Profile & { readonly expires: number };
  const getPerson = (key: string): Profile | undefined => {
    const stored = db.get<Stored | undefined>(key);
    return stored !== undefined && stored.expires > Date.now() ? stored : undefined;
  };
  return {
    putPerson: (key, profile) => db.put(key, { expires: deadline(), ...profile }),
    getPerson,
    getVisits: (key) => getPerson(key)!.visits,
    sumVisits(start, limit) {
      const now = Date.now();
      let [sum, left] = [0, limit];
      for (const { value } of db.getRange<Stored>({ start })) {
        if (value.expires <= now) continue;
        sum += value.visits;
        if (--left === 0) break;
      }
      return sum;
    },
  };
}

/** Returns profiles whose deadline is one more column, without an index. An absent field is NULL. */
export function profilesInSqlite(
  db: ReturnType<typeof openSqlite>,
  fields: string,
  write: ReturnType<typeof groupWrites>,
): Records {
  db.exec(
    `CREATE TABLE IF NOT EXISTS profiles (k TEXT PRIMARY KEY, expires, ${fields}) WITHOUT ROWID`,
  );
  const put = db.prepare(`REPLACE INTO profiles VALUES (?, ?${', ?'.repeat(8)})`);
  const live = `SELECT k, ${fields} FROM profiles WHERE expires > ?`;
  const get = db.prepare<Profile>(`${live} AND k = ?`);
  const scan = db.prepare<Profile>(`${live} AND k >= ? ORDER BY k LIMIT ?`);
  return {
    putPerson: (key, { name, email, city, note, age, visits, score, active }) =>
      write(() => put.run(key, deadline(), name, email, city, note, age, visits, score, +active)),
    getPerson: (key) => get.get(Date.now(), key),
    getVisits: (key) => get.get(Date.now(), key)!.visits,
    sumVisits: (start, limit) =>
      scan.all(Date.now(), start, limit).reduce((sum, { visits }) => sum + visits, 0),
  };
}
