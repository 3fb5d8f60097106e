/** `/api/xa/*`: XA's operations. An xid is `{"format":n,"gtrid":hex,"bqual":hex}`. */
import type { FastifyRequest } from 'fastify';
import { TransactionException } from '../../../base/model/index.ts';
import type { TransactionStatus, XaCode, Xid } from '../../../base/model/index.ts';
import { XaVerbs, labelOfXid, xaExceptionOf } from '../../../core/two_phase/index.ts';
import { given, ok, shownError, shownStatus } from './answers.ts';
import type { Answer } from './answers.ts';
import type { ApiDependencies } from './dependencies.ts';
import { bigintOf, flagOf, numberOf, readParameters, textOf } from './request.ts';
import type { Parameters } from './request.ts';
import { sendAnswer } from '../router.ts';
import type { Router } from '../router.ts';
import { beginOf, loadBody } from './transactions.ts';

const STATUS_OF: Readonly<Record<XaCode, number>> = {
  XAER_DUPID: 409,
  XAER_INVAL: 400,
  XAER_NOTA: 404,
  XAER_PROTO: 409,
  XAER_RMERR: 500,
  XAER_RMFAIL: 503,
  XA_HEURCOM: 409,
  XA_HEURRB: 409,
  XA_RBROLLBACK: 409,
  XA_RBTIMEOUT: 409,
};

type Operation = (parameters: Parameters, request: FastifyRequest) => Promise<object>;

export function addXaRoutes(router: Router, deps: ApiDependencies): void {
  const { transactions } = deps.connection;
  const xa = new XaVerbs(transactions);
  const add = (name: string, run: Operation): void =>
    router.add(name, async (request, reply) => {
      const answer = await readParameters(request, transactions.serverId)
        .then((parameters) => run(parameters, request))
        .then(ok, shownXaError);
      return sendAnswer(reply, answer);
    });
  const onBranch = (name: string, run: (xid: Xid, body: Parameters) => Promise<object>): void =>
    add(`POST /api/xa/${name}`, (body) => run(xidOf(body), body));
  onBranch('start', async (xid, parameters) => {
    const options = beginOf({ ...parameters, label: 'xa' });
    const { txnId } = await xa.start(xid, options);
    return {
      xa: 'XA_OK',
      state: 'ACTIVE',
      txn_id: String(txnId),
      server_id: transactions.serverId,
    };
  });
  onBranch('end', async (xid, parameters) => {
    const resume = flagOf(parameters, 'resume');
    await xa.end(xid, { resume });
    return { xa: 'XA_OK', state: resume ? 'ACTIVE' : 'IDLE' };
  });
  onBranch('prepare', async (xid) => ({ xa: await xa.prepare(xid) }));
  onBranch('commit', async (xid, parameters) => {
    const answer = await xa.commit(xid, { onePhase: flagOf(parameters, 'onephase') });
    return { xa: 'XA_OK', already: answer.already, ...shownStatus(answer), ...heuristicOf(answer) };
  });
  onBranch('rollback', async (xid) => {
    return { xa: 'XA_OK', ...heuristicOf(await xa.rollbackStatus(xid)) };
  });
  onBranch('forget', async (xid) => {
    await xa.forget(xid);
    return { xa: 'XA_OK' };
  });
  add('POST /api/xa/load', async (query, request) => {
    const name = { label: labelOfXid(xidOf(query)), namespace: 'default' };
    return { xa: 'XA_OK', ...(await loadBody(deps, request, { ...query, ...name })) };
  });
  add('GET /api/xa/recover', async (query) => {
    const limit = numberOf(query, 'limit');
    const page = given({ limit, after: bigintOf(query, 'after') });
    const found = await xa.recover({ prefix: textOf(query, 'prefix') ?? '', ...page });
    const last = found.at(-1);
    return {
      xa: 'XA_OK',
      xids: found.map(({ xid }) => xid),
      ...(last !== undefined && found.length === limit ? { next_after: String(last.txnId) } : {}),
    };
  });
}

/** A decision that agrees with a heuristic one succeeds, but the coordinator must still `forget`. */
function heuristicOf({ heuristic }: TransactionStatus): { readonly heuristic?: true } {
  return heuristic === true ? { heuristic } : {};
}

function xidOf(parameters: Parameters): Xid {
  const xid = (parameters['xid'] ?? parameters) as Parameters;
  // A format may be negative, which `numberOf` refuses.
  const text = typeof xid['format'] === 'number' ? String(xid['format']) : textOf(xid, 'format');
  const format = /^-?\d+$/.test(text ?? '') ? Number(text) : NaN;
  const gtrid = (textOf(xid, 'gtrid') ?? '').toLowerCase();
  const bqual = (textOf(xid, 'bqual') ?? '').toLowerCase();
  return { format, gtrid, bqual };
}

function shownXaError(error: unknown): Answer {
  // XA has no code for a request that has reached another server.
  if (error instanceof TransactionException && error.code === 'WRONG_SERVER') {
    return shownError(error);
  }
  const refusal = xaExceptionOf(error);
  const { cause } = refusal;
  const since = cause instanceof TransactionException ? cause.facts.recordsSince : undefined;
  return {
    status: STATUS_OF[refusal.code],
    body: {
      status: 'FAILED',
      error: refusal.code,
      message: refusal.message,
      retryable: refusal.retryable,
      ...(since === undefined ? {} : { records_since: String(since) }),
    },
  };
}
