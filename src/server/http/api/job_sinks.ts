/** The routes that start the sink of a stream job: `/api/transaction/{check,join,takeover}`. */
import { JOB_SINK_NAMES } from '../../../core/two_phase/index.ts';
import type { Origin, StartRequest, Subtask } from '../../../core/two_phase/index.ts';
import type { ApiDependencies } from './dependencies.ts';
import { badRequest, bigintOf, flagOf, numberOf, textOf } from './request.ts';
import type { Parameters } from './request.ts';
import type { Router } from '../router.ts';

export function addJobSinkRoutes(router: Router, deps: ApiDependencies): void {
  const { transactions } = deps.connection;
  router.addJson('POST /api/transaction/check', (body) =>
    transactions.withJobSinks((sinks) => sinks.check(parseStart(body))),
  );
  router.addJson('POST /api/transaction/join', async (body) => {
    const sink = parseName(body, 'sink', JOB_SINK_NAMES.id);
    const request = { ...parseStart(body), ...parseSubtask(body), sink };
    const answer = await transactions.withJobSinks((sinks) => sinks.join(request));
    return { ...answer, since: String(answer.since) };
  });
  router.addJson('POST /api/transaction/takeover', async (body) => {
    const request = {
      ...parseSubtask(body),
      run: parseName(body, 'run', JOB_SINK_NAMES.jobSink),
      epoch: required(body, 'epoch', numberOf),
      since: required(body, 'since', bigintOf),
      settled: flagOf(body, 'settled'),
    };
    const answer = await transactions.withJobSinks((sinks) => sinks.takeOver(request));
    return { ...answer, since: String(answer.since) };
  });
}

function parseStart(body: Parameters): StartRequest {
  const from: unknown = body['from'];
  if (!Array.isArray(from)) throw badRequest('from must be a list of restored states');
  return {
    job: parseName(body, 'job_id', JOB_SINK_NAMES.id),
    table: required(body, 'table', textOf),
    prefix: parseName(body, 'prefix', JOB_SINK_NAMES.prefix),
    from: from.map(parseOrigin),
    allowReplay: flagOf(body, 'allow_replay'),
  };
}

function parseOrigin(item: unknown): Origin {
  if (typeof item !== 'object' || item === null) throw badRequest('a state must be an object');
  const state = item as Parameters;
  return {
    run:
      textOf(state, 'run') === undefined ? null : parseName(state, 'run', JOB_SINK_NAMES.jobSink),
    table: required(state, 'table', textOf),
    prefix: parseName(state, 'prefix', JOB_SINK_NAMES.prefix),
    checkpoint: required(state, 'checkpoint', numberOf),
    after: bigintOf(state, 'after') ?? 0n,
  };
}

function parseSubtask(body: Parameters): Subtask {
  const subtask = required(body, 'subtask', numberOf);
  const parallelism = required(body, 'parallelism', numberOf);
  if (subtask >= parallelism) throw badRequest('subtask must be below parallelism');
  return { subtask, parallelism, checkpoint: required(body, 'checkpoint', numberOf) };
}

function parseName(body: Parameters, name: string, pattern: RegExp): string {
  const value = required(body, name, textOf);
  if (!pattern.test(value)) throw badRequest(`${name} must match ${pattern.source}`);
  return value;
}

function required<T>(
  body: Parameters,
  name: string,
  parse: (body: Parameters, name: string) => T | undefined,
): T {
  const value = parse(body, name);
  if (value === undefined) throw badRequest(`${name} is missing`);
  return value;
}
