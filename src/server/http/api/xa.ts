/** `/api/xa/*`: XA's verbs; an xid is `{"format":n,"gtrid":hex,"bqual":hex}`. */
import type { FastifyInstance } from 'fastify';
import { TransactionException } from '../../../model/index.ts';
import type { TransactionStatus, XaCode, Xid } from '../../../model/index.ts';
import { XaVerbs, labelOfXid, xaExceptionOf } from '../../../txn/index.ts';
import { shownError, shownStatus } from './answers.ts';
import type { Answer } from './answers.ts';
import type { ApiDependencies } from './dependencies.ts';
import { bigintOf, checkServer, flagOf, jsonBody, numberOf, textOf } from './request.ts';
import type { Parameters } from './request.ts';
import { beginOf, loadBody } from './transactions.ts';

const BODY_BYTES_MAX: number = 1024 * 1024;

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

type Verb = (xid: Xid, parameters: Parameters) => Promise<Readonly<Record<string, unknown>>>;

export function addXaRoutes(app: FastifyInstance, deps: ApiDependencies): void {
  const { transactions } = deps.connection;
  const xa = new XaVerbs(transactions);
  const verb = (name: string, run: Verb): void => {
    deps.add(app, ['POST', 'PUT'], `/api/xa/${name}`, async (request) => {
      return answerOf(async () => {
        const parameters = await jsonBody(request, BODY_BYTES_MAX);
        checkServer(parameters, transactions.serverId);
        return run(xidOf(parameters), parameters);
      });
    });
  };
  verb('start', async (xid, parameters) => {
    const options = beginOf({ ...parameters, label: 'xa' });
    const { txnId } = await xa.start(xid, options);
    return {
      xa: 'XA_OK',
      state: 'ACTIVE',
      txn_id: String(txnId),
      server_id: transactions.serverId,
    };
  });
  verb('end', async (xid, parameters) => {
    const resume = flagOf(parameters, 'resume');
    await xa.end(xid, { resume });
    return { xa: 'XA_OK', state: resume ? 'ACTIVE' : 'IDLE' };
  });
  verb('prepare', async (xid) => ({ xa: await xa.prepare(xid) }));
  verb('commit', async (xid, parameters) => {
    const answer = await xa.commit(xid, { onePhase: flagOf(parameters, 'onephase') });
    return { xa: 'XA_OK', already: answer.already, ...shownStatus(answer), ...heuristicOf(answer) };
  });
  verb('rollback', async (xid) => {
    return { xa: 'XA_OK', ...heuristicOf(await xa.rollbackStatus(xid)) };
  });
  verb('forget', async (xid) => {
    await xa.forget(xid);
    return { xa: 'XA_OK' };
  });
  deps.add(app, ['POST', 'PUT'], '/api/xa/load', async (request) => {
    const query = request.query as Parameters;
    return answerOf(async () => {
      checkServer(query, transactions.serverId);
      const name = { label: labelOfXid(xidOf(query)), namespace: 'default' };
      const result = await loadBody(deps, request, { ...query, ...name });
      return { xa: 'XA_OK', ...result };
    });
  });
  deps.add(app, ['GET'], '/api/xa/recover', async (request) => {
    const query = request.query as Parameters;
    return answerOf(async () => {
      checkServer(query, transactions.serverId);
      const limit = numberOf(query, 'limit');
      const after = bigintOf(query, 'after');
      const found = await xa.recover({
        prefix: textOf(query, 'prefix') ?? '',
        ...(limit === undefined ? {} : { limit }),
        ...(after === undefined ? {} : { after }),
      });
      const last = found.at(-1);
      return {
        xa: 'XA_OK',
        xids: found.map(({ xid }) => xid),
        ...(last !== undefined && found.length === limit ? { next_after: String(last.txnId) } : {}),
      };
    });
  });
}

/** A decision that agrees with a heuristic one succeeds, but the coordinator must still `forget`. */
function heuristicOf({ heuristic }: TransactionStatus): { readonly heuristic?: true } {
  return heuristic === true ? { heuristic } : {};
}

function xidOf(parameters: Parameters): Xid {
  const given = (parameters['xid'] ?? parameters) as Parameters;
  // A format may be negative, which `numberOf` refuses.
  const text =
    typeof given['format'] === 'number' ? String(given['format']) : textOf(given, 'format');
  const format = /^-?\d+$/.test(text ?? '') ? Number(text) : NaN;
  const gtrid = (textOf(given, 'gtrid') ?? '').toLowerCase();
  const bqual = (textOf(given, 'bqual') ?? '').toLowerCase();
  return { format, gtrid, bqual };
}

async function answerOf(run: () => Promise<Readonly<Record<string, unknown>>>): Promise<Answer> {
  try {
    return { status: 200, body: { status: 'OK', ...(await run()) } };
  } catch (error) {
    // Pinning belongs to the HTTP layer, not to XA.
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
}
