/** A fold on a Cellar server, in steps. If its socket is lost, it goes on at the same read point. */
import { compareBytes } from '../../base/cell/index.ts';
import type { ScanRequest } from '../../base/calls/index.ts';
import { Fold } from '../../records/types/fold.ts';
import type { FoldSpec, GroupLists } from '../../base/model/fold_spec.ts';
import { Groups, type FoldStep } from '../../records/types/groups.ts';
import type { ScanPage } from '../../protocol/cellar/index.ts';
import { codeOf } from '../rpc/session.ts';
import { scanOptions } from './arguments.ts';
import type { Invoker } from './invoker.ts';
import { isPlainRead } from './local_reads.ts';
import type { LocalTable } from './local_reads.ts';

type FoldPage = Omit<ScanPage, 'results'> & { readonly results: readonly [FoldStep] };

/** Implements `TableBackend#fold`. */
export function foldRemotely(
  invoker: Invoker,
  table: string,
  request: ScanRequest,
  spec: FoldSpec,
): Promise<GroupLists> {
  const own = invoker.withSignal(request.spec.signal);
  const ask = (by: Invoker): Promise<GroupLists> => foldInSteps(by, table, request, spec);
  // An index has tried its own local read.
  if (spec.index !== undefined || !isPlainRead(request.spec)) return ask(own);
  const read = async (local: LocalTable): Promise<GroupLists> =>
    new Fold(table, spec).addAll(await local.scan(request));
  return own.readLocally(table, null, read, ask);
}

async function foldInSteps(
  invoker: Invoker,
  table: string,
  { spec: scan, asOf: given }: ScanRequest,
  spec: FoldSpec,
): Promise<GroupLists> {
  const groups = new Groups(spec);
  let asOf = given;
  const open = (from: Uint8Array, fold: FoldSpec): Promise<FoldPage> => {
    const options = scanOptions({ spec: { ...scan, from }, asOf });
    return invoker.read(['session'], 'scanOpen', table, options, (asOf ?? 'now') === 'now', fold);
  };
  let page = await open(scan.from, spec);
  try {
    for (;;) {
      const [step] = page.results;
      if (step.refusal !== null) throw new RangeError(step.refusal);
      if (page.id === null && groups.names.length === 0) return step;
      groups.merge(step);
      if (page.id === null) return groups;
      asOf = page.asOf ?? asOf;
      try {
        page = await invoker.read(['session'], 'scanNext', page.id);
      } catch (error) {
        // A scanner does not outlive its socket.
        if (codeOf(error) !== 'ConnectionException') throw error;
        if (scan.to.length > 0 && compareBytes(step.from, scan.to) >= 0) return groups;
        const index = spec.index && { ...spec.index, from: step.entriesFrom! };
        page = await open(step.from, { ...spec, index });
      }
    }
  } finally {
    if (page.id !== null) void invoker.release(page.id);
  }
}
