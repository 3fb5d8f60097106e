/**
 * `cellar txn list|show|commit|rollback`: two-phase transactions of a folder or a server. A decision by hand leaves an audit
 * line, on standard error and in the log of the server.
 */
import type { Command } from 'commander';
import { RemoteTransactions } from '../../client/http/index.ts';
import type { TransactionPhase, TransactionStatus, Transactions } from '../../base/model/index.ts';
import type { Role } from '../targets/command_roles.ts';
import { addTargetOptions, apiOf, controlsAt, isServer, withTarget } from '../targets/target.ts';
import type { TargetOptions } from '../targets/target.ts';
import { parseCount, parseInteger } from '../options/arguments.ts';
import { UsageError } from '../runtime/context.ts';
import type { CliContext } from '../runtime/context.ts';
import { toJson } from '../runtime/output.ts';

const PHASES: readonly string[] = ['OPEN', 'PREPARED', 'COMMITTED', 'ABORTED'];

interface TxnFlags extends TargetOptions {
  readonly state?: string;
  readonly prefix?: string;
  readonly namespace?: string;
  readonly limit?: number;
  readonly after?: bigint;
  readonly tombstone?: boolean;
}

export function addTxnCommands(program: Command, context: CliContext): void {
  const txn = program.command('txn').description('two-phase transactions: list, show, decide');
  const add = (
    role: Role,
    command: Command,
    run: (name: string, flags: TxnFlags) => Promise<void>,
  ): void => {
    addTargetOptions(command.option('--namespace <NS>', 'namespace of the label'), role);
    command.action(async (...given: unknown[]) => {
      const self = given.at(-1) as Command;
      const name = typeof given[0] === 'string' ? given[0] : '';
      await run(name, self.optsWithGlobals<TxnFlags>());
    });
  };
  add(
    'reader',
    txn
      .command('list')
      .description('list transactions by id, including decided ones')
      .option('--state <STATE>', PHASES.join(', '), parsePhase)
      .option('--prefix <TEXT>', 'only labels that start with this')
      .option('--after <ID>', 'ids above this one', parseInteger)
      .option('--limit <N>', 'maximum number; default 100', (text: string) => parseCount(text, 1)),
    (_, flags) => list(flags, context),
  );
  add(
    'reader',
    txn.command('show').argument('<LABEL|ID>').description('show one transaction'),
    (name, flags) => show(name, flags, context),
  );
  add(
    'writer',
    txn.command('commit').argument('<LABEL|ID>').description('commit a prepared transaction'),
    (name, flags) => decide('commit', name, flags, context),
  );
  add(
    'writer',
    txn
      .command('rollback')
      .argument('<LABEL|ID>')
      .description('abort an open or prepared transaction')
      .option('--tombstone', 'if the label is unknown, refuse a later begin with it'),
    (name, flags) => decide('rollback', name, flags, context),
  );
}

function parsePhase(text: string): string {
  const phase = text.toUpperCase();
  if (!PHASES.includes(phase)) throw new UsageError(`'${text}' is none of ${PHASES.join(', ')}`);
  return phase;
}

function withTransactions<T>(
  flags: TxnFlags,
  context: CliContext,
  work: (transactions: Pick<Transactions, 'list' | 'status' | 'commit' | 'rollback'>) => Promise<T>,
): Promise<T> {
  return withTarget(context, flags, async (target) => {
    if (!isServer(target)) return work(controlsAt(target));
    // Over HTTP, because only there a decision by hand leaves its audit line in the server's log.
    const api = await apiOf(target, 'txn', 'it has no two-phase transactions');
    return work(await RemoteTransactions.connect(api, undefined, { byHand: true }));
  });
}

function nameOf(
  text: string,
  { namespace }: TxnFlags,
): { label?: string; txnId?: bigint; namespace?: string } {
  const of = namespace === undefined ? {} : { namespace };
  return /^\d{15,19}$/.test(text) ? { ...of, txnId: BigInt(text) } : { ...of, label: text };
}

async function list(flags: TxnFlags, context: CliContext): Promise<void> {
  const printer = context.printer(flags);
  const { state, prefix, namespace, limit, after } = flags;
  const found = await withTransactions(flags, context, (transactions) =>
    transactions.list({
      ...(state === undefined ? {} : { state: state as TransactionPhase }),
      ...(prefix === undefined ? {} : { prefix }),
      ...(namespace === undefined ? {} : { namespace }),
      ...(limit === undefined ? {} : { limit }),
      ...(after === undefined ? {} : { after }),
    }),
  );
  for (const status of found) printer.either({ ...status }, [lineOf(status)]);
  if (!printer.json) printer.line(`${found.length} transactions`);
  await printer.flush();
}

async function show(name: string, flags: TxnFlags, context: CliContext): Promise<void> {
  const printer = context.printer(flags);
  const status = await withTransactions(flags, context, (transactions) =>
    transactions.status(nameOf(name, flags)),
  );
  const lines = Object.entries(status).map(
    ([member, value]) => `${member.padEnd(12)} ${String(value)}`,
  );
  printer.either({ ...status }, lines);
  await printer.flush();
}

async function decide(
  what: 'commit' | 'rollback',
  name: string,
  flags: TxnFlags,
  context: CliContext,
): Promise<void> {
  const printer = context.printer(flags);
  const answer = await withTransactions(flags, context, async (transactions) => {
    const named = nameOf(name, flags);
    if (what === 'commit') return transactions.commit(named);
    const tombstone = flags.tombstone === true;
    const { status } = await transactions.rollback(named, { tombstone });
    return status;
  });
  const tso = answer?.tso ?? null;
  const { USER, USERNAME, LOGNAME } = context.io.variables;
  const audit = {
    audit: what,
    who: flags.user?.split(':')[0] ?? USER ?? LOGNAME ?? USERNAME ?? 'unknown',
    when: new Date(context.io.env.clock.nowMs()).toISOString(),
    label: answer?.label ?? name,
    txn_id: answer?.txnId ?? null,
    tso,
  };
  await context.io.stderr.write(`${toJson(audit)}\n`);
  if (answer === null) printer.either({ not_found: true }, `${name}: there is none`);
  else printer.either({ ...answer }, [lineOf(answer)]);
  await printer.flush();
}

function lineOf(status: TransactionStatus): string {
  const { txnId, label, state, reason, tso, rows, bytes, expiresMs, tables, job } = status;
  const end =
    tso !== null
      ? ` tso=${tso}`
      : reason !== null
        ? ` ${reason}`
        : expiresMs === null
          ? ''
          : ` until ${new Date(expiresMs).toISOString()}`;
  const source = [
    tables === undefined ? '' : ` tables=${tables.join(',')}`,
    job === undefined ? '' : ` job=${JSON.stringify(job)}`,
  ].join('');
  return `${txnId} ${state.padEnd(9)} ${label} rows=${rows} bytes=${bytes}${end}${source}`;
}
