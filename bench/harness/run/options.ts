/** The command line of `npm run bench`. */
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { APPLICATION_STORES } from '../../workloads/applications/stores.ts';
import { STORES_OF_PART } from '../../workloads/embedded/stores/index.ts';
import { LEVEL_STORES } from '../../workloads/level/driver.ts';
import { QUERY_STORES } from '../../workloads/queries/stores.ts';
import { BOOKS_STORES } from '../../workloads/transactions/driver.ts';
import type { Scale } from './plan.ts';
import { PARTS, planPart } from './workloads.ts';
import type { Part } from './workloads.ts';

/** HBase loads first, so that no compaction of Cellar's runs beside its load. */
const SERVERS: readonly string[] = ['hbase', 'cellar', 'cellar:fsync'];

const STORES = {
  ...STORES_OF_PART,
  applications: APPLICATION_STORES,
  transactions: BOOKS_STORES,
  level: LEVEL_STORES,
  queries: QUERY_STORES,
};

const storesOf = (part: Part): readonly string[] =>
  part === 'server' ? SERVERS : Object.keys(STORES[part]);

export const USAGE = `npm run bench -- [options]

  --part a,b      ${PARTS.join(', ')}; default all but large
  --only a,b      datasets (wide), workloads (ycsb-a) or both (wide/ycsb-a); see --list
  --stores a,b    some of a part's stores; see --list
  --rows X        factor on the number of rows; default 1
  --time X        factor on the length of warm-ups and turns; default 1
  --baseline DIR  add another build of Cellar, given by its dist folder
  --profile       embedded: print a CPU profile of each selected workload in Cellar
  --dir DIR       put the stores below DIR, which must be on a real disk; default the temp folder
  --save          save each workload to bench/results as it ends, then write the plot and the pages
  --readme        run nothing; write the plot, docs/bench.md and README.md from the saved results
  --list          print the stores and workloads of each part

Stores that are not installed are left out, unless --save is given.
`;

export interface Options {
  readonly command: 'run' | 'help' | 'list' | 'readme';
  readonly parts: readonly Part[];
  readonly selects: (id: string) => boolean;
  readonly storesOf: (part: Part) => readonly string[];
  readonly scale: Scale;
  readonly baseline: string | undefined;
  readonly profile: boolean;
  readonly dir: string;
  readonly save: boolean;
}

const TEXT = { type: 'string' } as const;
const FLAG = { type: 'boolean' } as const;

/** Returns the full names of a part's workloads. */
export const listWorkloads = (part: Part): string[] =>
  planPart(part, { rows: 1, time: 1 }).flatMap((dataset) =>
    dataset.workloads.map(({ id }) => `${dataset.id}/${id}`),
  );

/** Parses the arguments. Throws on an unknown option, part, workload or store. */
export function parseOptions(args: string[]): Options {
  const { values } = parseArgs({
    args,
    options: {
      ...{
        part: TEXT,
        only: TEXT,
        stores: TEXT,
        rows: TEXT,
        time: TEXT,
        baseline: TEXT,
        dir: TEXT,
      },
      ...{ profile: FLAG, save: FLAG, readme: FLAG, list: FLAG, help: { ...FLAG, short: 'h' } },
    },
  });
  const parts = (parseList('part', values.part, PARTS) ??
    PARTS.filter((part) => part !== 'large')) as Part[];
  const aliases = (id: string): string[] => [id, ...id.split('/')];
  const only = parseList('only', values.only, parts.flatMap(listWorkloads).flatMap(aliases));
  const stores = parseList('stores', values.stores, parts.flatMap(storesOf));
  const { rows, time, baseline, profile } = values;
  return {
    command: (['help', 'list', 'readme'] as const).find((name) => values[name]) ?? 'run',
    parts,
    selects: (id) => only?.some((name) => aliases(id).includes(name)) ?? true,
    storesOf: (part) => storesOf(part).filter((name) => stores?.includes(name) ?? true),
    scale: { rows: parseFactor('rows', rows), time: parseFactor('time', time) },
    baseline,
    profile: profile ?? false,
    dir: values.dir ?? tmpdir(),
    save: values.save ?? false,
  };
}

function parseList(
  option: string,
  text: string | undefined,
  known: readonly string[],
): string[] | undefined {
  const names = text?.split(',');
  const unknown = names?.find((name) => !known.includes(name));
  if (unknown === undefined) return names;
  throw new Error(`--${option} does not know '${unknown}': see --help and --list`);
}

function parseFactor(option: string, text = '1'): number {
  const factor = Number(text);
  if (factor > 0 && Number.isFinite(factor)) return factor;
  throw new Error(`--${option} must be a positive number, not '${text}'`);
}
