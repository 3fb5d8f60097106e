/** The routes of two-phase transactions, `/api/transaction/*`. */
import { isUtf8 } from 'node:buffer';
import type { FastifyRequest } from 'fastify';
import { TransactionException } from '../../../base/model/index.ts';
import type {
  LoadResult,
  TransactionFilter,
  TransactionOptions,
  TransactionPhase,
  TransactionStatus,
} from '../../../base/model/index.ts';
import { given, ok, shownAnswer, shownError, shownRollback, shownStatus } from './answers.ts';
import type { Answer } from './answers.ts';
import { streamLoad } from './load_bodies.ts';
import { writeInSteps } from './byte_text.ts';
import { lazyList } from './lazy_json.ts';
import { addJsonRead } from './read_responses.ts';
import type { JsonRead } from './read_responses.ts';
import type { ApiDependencies } from './dependencies.ts';
import type { Caller } from '../../access/auth.ts';
import {
  badRequest,
  bigintOf,
  checkServer,
  flagOf,
  headerParameters,
  jsonBody,
  nameOf,
  numberOf,
  secondsOf,
  textOf,
} from './request.ts';
import type { Parameters } from './request.ts';
import { BYTES_TYPE, sendAnswer } from '../router.ts';
import { logDecision } from '../../access/audit.ts';
import type { Router } from '../router.ts';
import { addJobSinkRoutes } from './job_sinks.ts';
import { starrocksAnswer } from './starrocks.ts';

const ITEMS_MAX = 10_000;
const PHASES: ReadonlySet<string> = new Set(['OPEN', 'PREPARED', 'COMMITTED', 'ABORTED']);

type Step = (parameters: Parameters, caller: Caller) => Promise<object>;

export function addTransactionRoutes(router: Router, deps: ApiDependencies): void {
  const { transactions } = deps.connection;
  const addStep = (name: string, step: Step, takesItems: boolean = false): void =>
    router.add(`POST /api/transaction/${name}`, async (request, reply, caller) => {
      const run = (parameters: Parameters): Promise<Answer> =>
        answerOf(deps, parameters, () => step(parameters, caller));
      const body = await jsonBody(request);
      const parameters = {
        ...headerParameters(request),
        ...(request.query as Parameters),
        ...body,
      };
      if (takesItems && body['items'] !== undefined) {
        return sendAnswer(reply, await runItems(body['items'], parameters, run));
      }
      return sendAnswer(reply, inClientsForm(request, await run(parameters), parameters));
    });
  addStep('fence', async (parameters) => {
    const { epoch, aborted } = await transactions.fence(textOf(parameters, 'producer') ?? '');
    return { epoch, aborted };
  });
  addStep('begin', async (parameters) =>
    shownAnswer(await transactions.begin(beginOf(parameters)), transactions.serverId),
  );
  addStep('prepare', async (parameters) => {
    const answer = await transactions.prepare(nameOf(parameters), prepareOf(parameters));
    return shownAnswer(answer, transactions.serverId);
  });
  const commit: Step = async (parameters, caller) => {
    const onePhase = flagOf(parameters, 'one_phase');
    const answer = await transactions.commit(nameOf(parameters), { onePhase });
    audit(deps, 'commit', parameters, caller, answer);
    return shownAnswer(answer, transactions.serverId);
  };
  addStep('commit', commit, true);
  const rollback: Step = async (parameters, caller) => {
    const tombstone = flagOf(parameters, 'tombstone');
    const answer = await transactions.rollback(nameOf(parameters), { tombstone });
    audit(deps, 'rollback', parameters, caller, answer.status);
    return shownRollback(answer);
  };
  addStep('rollback', rollback, true);
  router.add('POST /api/transaction/load', async (request, reply) =>
    sendAnswer(reply, await load(deps, request)),
  );
  addJobSinkRoutes(router, deps);
  addReadRoutes(router, deps);
}

/** Logs a decision that has `by_hand`. */
function audit(
  { connection, env }: ApiDependencies,
  what: 'commit' | 'rollback',
  parameters: Parameters,
  caller: Caller,
  status: TransactionStatus | null,
): void {
  if (!flagOf(parameters, 'by_hand')) return;
  const decided = status ?? { label: textOf(parameters, 'label') };
  logDecision(connection.service.logger, env.clock, caller.name, what, decided);
}

function addReadRoutes(router: Router, deps: ApiDependencies): void {
  const { transactions } = deps.connection;
  router.addJson('GET /api/transaction/status', async (query) => ({
    ...shownStatus(await transactions.status(nameOf(query))),
    server_id: transactions.serverId,
  }));
  addJsonRead(router, deps, 'GET /api/transaction/get', getRow);
  router.addJson('GET /api/transaction/list', async (query) => {
    const filter = filterOf(query);
    const found = await transactions.list(filter);
    const last = found.at(-1);
    const more = last !== undefined && found.length === (filter.limit ?? 100);
    return {
      transactions: found.map(shownStatus),
      ...(more ? { next_after: String(last.txnId) } : {}),
      server_id: transactions.serverId,
    };
  });
}

/** Returns the newest cells of a row as a snapshot transaction sees them, in the query's encoding. */
async function getRow(deps: ApiDependencies, query: Parameters): Promise<JsonRead> {
  const { transactions } = deps.connection;
  const encoding = encodingOf(query);
  const table = textOf(query, 'table');
  const rowText = textOf(query, 'row');
  if (table === undefined || rowText === undefined) throw badRequest('a get names table and row');
  const row = Buffer.from(rowText, encoding);
  if (row.toString(encoding) !== rowText) throw badRequest(`row is not in ${encoding}`);
  const result = await transactions.read(nameOf(query), table, (view) => view.get(row));
  const found = result?.cells ?? [];
  const isText = encoding === 'utf8';
  if (isText && !found.every(({ qualifier, value }) => isUtf8(qualifier) && isUtf8(value)))
    throw badRequest('the row has bytes that are not UTF-8: ask for base64');
  const shown = (bytes: Uint8Array): string => Buffer.from(bytes).toString(encoding);
  const cells = lazyList(found, ({ family, qualifier, ts, value }) => ({
    family,
    qualifier: shown(qualifier),
    ts: String(ts),
    value: writeInSteps(value, shown, isText),
  }));
  return { members: { cells }, rowBytes: result?.byteLength ?? 0 };
}

function encodingOf(parameters: Parameters): 'base64' | 'utf8' {
  const encoding = textOf(parameters, 'encoding') ?? 'base64';
  if (encoding !== 'base64' && encoding !== 'utf8') throw badRequest('encoding is base64 or utf8');
  return encoding;
}

/** Returns the response to `run`, or to its error. A request for another server is not run. */
async function answerOf(
  { connection }: ApiDependencies,
  parameters: Parameters,
  run: () => Promise<object>,
): Promise<Answer> {
  try {
    checkServer(parameters, connection.transactions.serverId);
    return ok(await run());
  } catch (error) {
    return shownError(error);
  }
}

/** A client that sends parameters as headers is one of StarRocks's, and expects its members. */
const inClientsForm = (request: FastifyRequest, answer: Answer, parameters: Parameters): Answer =>
  Object.keys(headerParameters(request)).length > 0 ? starrocksAnswer(answer, parameters) : answer;

/** Runs the items in order, and returns a result for each. Together they are not atomic. */
async function runItems(
  items: unknown,
  common: Parameters,
  run: (parameters: Parameters) => Promise<Answer>,
): Promise<Answer> {
  if (!Array.isArray(items) || items.length > ITEMS_MAX) {
    throw badRequest(`items is a list of at most ${ITEMS_MAX}`);
  }
  const answers: unknown[] = [];
  for (const item of items as unknown[]) {
    if (typeof item !== 'object' || item === null) throw badRequest('an item is an object');
    const answer = await run({ ...common, ...(item as Parameters) });
    answers.push({ code: answer.status, ...answer.body });
  }
  return ok({ items: answers });
}

export function beginOf(parameters: Parameters): TransactionOptions {
  const epoch = numberOf(parameters, 'epoch');
  return {
    label: textOf(parameters, 'label') ?? '',
    ...given({
      namespace: textOf(parameters, 'namespace') ?? textOf(parameters, 'db'),
      timeoutMs: secondsOf(parameters, 'timeout'),
      idleTimeoutMs: secondsOf(parameters, 'idle_transaction_timeout'),
      preparedTimeoutMs: secondsOf(parameters, 'prepared_timeout'),
      isolation: textOf(parameters, 'isolation'),
      timestamps: textOf(parameters, 'timestamps'),
      producer: textOf(parameters, 'producer'),
      epoch,
      requestId: textOf(parameters, 'request_id'),
      job: textOf(parameters, 'job'),
    }),
  };
}

function prepareOf(parameters: Parameters): {
  preparedTimeoutMs?: number;
  expect?: { rows?: number; cells?: number };
  epoch?: number;
} {
  const { expect } = parameters;
  if (expect !== undefined && (typeof expect !== 'object' || expect === null)) {
    throw badRequest('expect is an object such as {"rows":4}');
  }
  const wanted = (expect ?? {}) as Parameters;
  const preparedTimeoutMs = secondsOf(parameters, 'prepared_timeout');
  const rows = numberOf(wanted, 'rows');
  const cells = numberOf(wanted, 'cells');
  const epoch = numberOf(parameters, 'epoch');
  return {
    ...(preparedTimeoutMs === undefined ? {} : { preparedTimeoutMs }),
    ...(epoch === undefined ? {} : { epoch }),
    expect: {
      ...(rows === undefined ? {} : { rows }),
      ...(cells === undefined ? {} : { cells }),
    },
  };
}

function filterOf(query: Parameters): TransactionFilter {
  const state = textOf(query, 'state');
  if (state !== undefined && !PHASES.has(state)) {
    throw badRequest(`state is one of ${[...PHASES].join(', ')}`);
  }
  const namespace = textOf(query, 'namespace');
  const prefix = textOf(query, 'prefix');
  const limit = numberOf(query, 'limit');
  const after = bigintOf(query, 'after');
  return {
    ...(namespace === undefined ? {} : { namespace }),
    ...(state === undefined ? {} : { state: state as TransactionPhase }),
    ...(prefix === undefined ? {} : { prefix }),
    ...(limit === undefined ? {} : { limit }),
    ...(after === undefined ? {} : { after }),
    reversed: flagOf(query, 'reversed'),
  };
}

/** The body is lines of JSON or cells, so the parameters are in the query or in headers. */
async function load(deps: ApiDependencies, request: FastifyRequest): Promise<Answer> {
  const parameters = { ...headerParameters(request), ...(request.query as Parameters) };
  const answer = await answerOf(deps, parameters, () => loadBody(deps, request, parameters));
  const { body } = answer;
  const withState =
    answer.status >= 400 && body['state'] === undefined
      ? { ...answer, body: { ...body, ...(await stateOf(deps, parameters)) } }
      : answer;
  return inClientsForm(request, withState, parameters);
}

/** Loads the body of a request into the transaction that the parameters name. */
export async function loadBody(
  deps: ApiDependencies,
  request: FastifyRequest,
  parameters: Parameters,
): Promise<LoadResult> {
  const { transactions } = deps.connection;
  const encoding = encodingOf(parameters);
  const seq = numberOf(parameters, 'seq') ?? null;
  const table = textOf(parameters, 'table');
  const epoch = numberOf(parameters, 'epoch');
  const options = {
    ...(table === undefined ? {} : { table }),
    ...(epoch === undefined ? {} : { epoch }),
    abortOnError: flagOf(parameters, 'abort_on_error'),
  };
  const name = nameOf(parameters);
  // Base64 and the names of members take about as much again as the cells.
  const bytesMax = transactions.knobs.txn_max_request_bytes * 2 + 1024;
  const isCells = request.headers['content-type']?.startsWith(BYTES_TYPE) === true;
  const load = transactions.streamLoad(name, seq, options);
  deps.deadlines.allowStreaming(request.raw);
  const format = isCells ? 'cells' : encoding;
  return streamLoad(request, { format, bytesMax, memory: deps.memory }, load);
}

/** Returns the transaction's state for the response to a refused load, or `{}` if it has none. */
async function stateOf(deps: ApiDependencies, parameters: Parameters): Promise<Parameters> {
  try {
    const { state } = await deps.connection.transactions.status(nameOf(parameters));
    return { state };
  } catch (error) {
    if (error instanceof TransactionException) return {};
    throw error;
  }
}
