/**
 * A small issue tracker on typed tables. It runs on `open`, `openShared` and `connect`.
 *
 *     const tracker = await openTracker(db);
 *     const session = await tracker.signIn(await tracker.signUp('ada@example.org', 'Ada'));
 *     await tracker.report(session, 'web', 'The logo is upside down');
 *     const { issues, next } = await tracker.list('web', 'open');
 */
import { DuplicateValueException, codecs, declareTable, orderedKey, required } from 'cellardb';
import type { ServerConnection, SharedConnection, StoreConnection } from 'cellardb';

export type Status = 'open' | 'closed';
export interface Edit {
  readonly title?: string;
  readonly status?: Status;
}
type Database = StoreConnection | SharedConnection | ServerConnection;

const text = required(codecs.text);
const SESSION_MS = 3_600_000;

/** Declares the tables, and returns the tracker's operations. Every process calls it at its start. */
export async function openTracker(db: Database) {
  const users = await declareTable(db, {
    name: 'users',
    fields: { email: text, name: text },
    indexes: { byEmail: { on: ['email'], unique: true } },
  });
  const sessions = await declareTable(db, {
    name: 'sessions',
    expiry: 'record',
    fields: { user: text },
  });
  const projects = await declareTable(db, { name: 'projects', fields: { issues: codecs.long } });
  const issues = await declareTable(db, {
    name: 'issues',
    key: orderedKey('text', 'int'), // project, number
    versions: 20,
    fields: {
      project: text,
      title: text,
      status: text,
      author: text,
      created: required(codecs.date),
      version: required(codecs.int),
    },
    indexes: { byStatus: { on: ['project', 'status'] } },
  });

  async function requireUser(session: string): Promise<string> {
    const found = await sessions.get(session);
    if (found === null) throw new Error('the session has expired');
    return found.user;
  }

  return {
    /** Returns the id of a new user. Throws if the address is taken. */
    async signUp(address: string, name: string): Promise<string> {
      const [user, email] = [crypto.randomUUID(), address.toLowerCase()];
      await users.put(user, { email, name }).catch((error: unknown) => {
        throw error instanceof DuplicateValueException ? new Error(`${email} is taken`) : error;
      });
      return user;
    },

    /** Returns a session that lasts `ttlMs`, for a user whom the caller has authenticated. */
    async signIn(user: string, ttlMs: number = SESSION_MS): Promise<string> {
      const session = crypto.randomUUID();
      await sessions.put(session, { user }, { ttl: ttlMs });
      return session;
    },

    /** Returns the number of a new issue. */
    async report(session: string, project: string, title: string): Promise<number> {
      const author = await requireUser(session);
      const number = Number((await projects.increment(project, { issues: 1 })).issues);
      const issue = { project, title, status: 'open', author, created: new Date(), version: 1 };
      await issues.put([project, number], issue);
      return number;
    },

    /** Returns an issue with its `version`, or null. */
    read: (project: string, number: number) => issues.get([project, number]),

    /** Returns the titles that an issue has had, newest first, with their times. */
    titles: (project: string, number: number) => issues.history([project, number], 'title'),

    /** Returns the number of a project's issues that a user has reported since a time. */
    countReports: (project: string, author: string, since: Date) =>
      issues.count({ prefix: [project], where: { author, created: { gte: since } } }),

    /** Changes an issue. Throws if it no longer has the version that the user has seen. */
    async edit(
      session: string,
      project: string,
      number: number,
      seen: number,
      edit: Edit,
    ): Promise<void> {
      await requireUser(session);
      await db.transact(async (tx) => {
        const old = await issues.within(tx).get([project, number]);
        if (old === null) throw new Error(`there is no issue ${number}`);
        if (old.version !== seen) throw new Error(`issue ${number} has changed: read it again`);
        await issues
          .within(tx)
          .update([project, number], { title: edit.title, status: edit.status, version: seen + 1 });
      });
    },

    /** Returns a page of issues, newest first. `cursor` may come straight from a URL. */
    async list(project: string, status: Status, cursor?: string | null, limit: number = 20) {
      const { records, next, previous } = await issues.index('byStatus').page({
        prefix: [project, status],
        reversed: true,
        limit,
        cursor,
      });
      const found = records.map(({ row, values }) => ({ number: row[1], title: values.title }));
      return { issues: found, next, previous };
    },

    /** Yields a project's open issues, and then their changes, until `signal` is aborted. */
    watch: (project: string, signal: AbortSignal) =>
      issues.watch({ prefix: [project], where: { status: 'open' }, select: ['title'], signal }),
  };
}
