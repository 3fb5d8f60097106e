/**
 * `cellar tso`: shows the timestamp oracle of a folder or a server. `--allocate N` allocates a
 * range of TSOs, and `--of` decodes one.
 */
import type { Command } from 'commander';
import { formatTso, logicalOf, physicalMsOf } from '../../storage/tso/index.ts';
import type { OracleSnapshot } from '../../storage/tso/index.ts';
import { writerWith } from '../targets/command_roles.ts';
import { addTargetOptions, apiOf, controlsAt, isServer, withTarget } from '../targets/target.ts';
import type { Target, TargetOptions } from '../targets/target.ts';
import { parseCount, parseInteger } from '../options/arguments.ts';
import type { CliContext } from '../runtime/context.ts';
import { addTsoServeCommand } from '../server/tso_serve.ts';

interface TsoFlags extends TargetOptions {
  readonly allocate?: number;
  readonly of?: bigint;
  readonly local?: boolean;
}

export function addTsoCommand(program: Command, context: CliContext): void {
  const command = program
    .command('tso')
    .description("show the timestamp oracle's state, or allocate or decode TSOs")
    .option('--allocate <N>', 'allocate N TSOs for use outside the store (1 … 10000)', (text) =>
      parseCount(text, 1),
    )
    .option('--local', "the server's own state, not its master's")
    .option('--of <TSO>', 'decode this TSO', parseInteger);
  addTargetOptions(command, writerWith('allocate')).action(async (_: unknown, self: Command) => {
    await tso(self.optsWithGlobals<TsoFlags>(), context);
  });
  addTsoServeCommand(command, context);
}

async function tso(flags: TsoFlags, context: CliContext): Promise<void> {
  const printer = context.printer(flags);
  if (flags.of !== undefined) {
    const time = formatTso(flags.of);
    const [ms, logical] = [physicalMsOf(flags.of), logicalOf(flags.of)];
    printer.either({ tso: flags.of, physical_ms: ms, logical, time }, `${flags.of} = ${time}`);
    await printer.flush();
    return;
  }
  const { allocate: count } = flags;
  if (count === undefined) {
    const members = await withTarget(context, flags, (target) => stateOf(target, flags));
    printer.either(members, linesOf(members));
  } else {
    const range = await withTarget(context, flags, (target) => allocate(target, count));
    const [first, last] = [String(range.first), String(range.last)];
    printer.either({ first, last }, `${first} … ${last}`);
  }
  await printer.flush();
}

const NO_ORACLE =
  'it has no timestamp oracle; name a Cellar server, or a process of `cellar tso serve`, as --server';

type TsoRange = Readonly<Record<'first' | 'last', bigint | string>>;

async function allocate(target: Target, count: number): Promise<TsoRange> {
  if (!isServer(target)) return controlsAt(target).allocate(count);
  const api = await apiOf(target, 'tso', NO_ORACLE);
  return (await api.post('/api/tso', { count }))['data'] as TsoRange;
}

async function stateOf(target: Target, { local }: TsoFlags): Promise<Record<string, unknown>> {
  if (!isServer(target)) return membersOf(await controlsAt(target).oracle());
  const { data } = await (await apiOf(target, 'tso', NO_ORACLE)).get('/api/tso', { local });
  // The text beside it is exact; a JSON number of that size is not.
  const { current_tso_text: current, ...rest } = data as Record<string, unknown>;
  return { ...rest, current_tso: current };
}

function membersOf(snapshot: OracleSnapshot): Record<string, unknown> {
  return {
    current_tso: String(snapshot.currentTso),
    window_end_physical_time: snapshot.windowEndPhysicalTime,
    current_tso_physical_time: snapshot.currentTsoPhysicalTime,
    current_tso_logical_counter: snapshot.currentTsoLogicalCounter,
    current_tso_time: formatTso(snapshot.currentTso),
    committed_tso: String(snapshot.committedTso),
    initialized: snapshot.initialized,
    reason: snapshot.reason,
    server_id: snapshot.serverId,
  };
}

const linesOf = (members: Readonly<Record<string, unknown>>): string[] =>
  Object.entries(members).map(([name, value]) => `${name.padEnd(29)} ${String(value)}`);
