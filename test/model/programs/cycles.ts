/**
 * Checks a history of transactions that read lists and append unique elements to them, in the way
 * of Jepsen's Elle. A list's final value gives the order of its writes. From it follows which
 * transaction must precede which, and a cycle among them means that no serial order exists.
 */
export type Access = { key: string; append: string } | { key: string; read: string[] };

/** A committed transaction. `begun` and `ended` are ticks of one counter. */
export interface Committed {
  accesses: Access[];
  begun: number;
  ended: number;
}

type Lists = ReadonlyMap<string, readonly string[]>;
/** The later one overwrote (ww) or read (wr) a write, overwrote a read (rw), or began afterwards. */
type Dependency = 'ww' | 'wr' | 'rw' | 'time';
type Graph = { to: number; kind: Dependency }[][];

/** Returns the first anomaly as `kind: details`, or null if the history has this isolation. */
export function findAnomaly(
  history: Committed[],
  final: Lists,
  isolation: 'serializable' | 'snapshot',
) {
  return (
    checkElements(history, final) ??
    history.map((one) => checkAccesses(one, final)).find((anomaly) => anomaly !== null) ??
    findCycle(buildGraph(history, final), isolation === 'snapshot')
  );
}

/** The final lists hold each committed element once, and no other. */
function checkElements(history: Committed[], final: Lists) {
  const accesses = history.flatMap((one) => one.accesses);
  const due = new Set(
    accesses.flatMap((one) => ('append' in one ? `${one.append} to ${one.key}` : [])),
  );
  for (const [key, list] of final) {
    const extra = list.find((element) => !due.delete(`${element} to ${key}`));
    if (extra !== undefined) return `aborted or repeated append: ${extra} to ${key}`;
  }
  return due.size > 0 ? `lost append: ${[...due][0]}` : null;
}

/** Each read is a prefix of the final list, and each access goes on where the last one ended. */
function checkAccesses({ accesses }: Committed, final: Lists) {
  const lengths = new Map<string, number>();
  for (const access of accesses) {
    const list = final.get(access.key) ?? [];
    if ('read' in access && access.read.some((element, i) => element !== list[i])) {
      return `read of a state that never was: ${JSON.stringify(access)}`;
    }
    const before = 'read' in access ? access.read.length : list.indexOf(access.append);
    if (before !== (lengths.get(access.key) ?? before)) {
      return `list changed within a transaction: ${JSON.stringify(accesses)}`;
    }
    lengths.set(access.key, 'read' in access ? before : before + 1);
  }
  return null;
}

function buildGraph(history: Committed[], final: Lists): Graph {
  const graph: Graph = history.map(() => []);
  const writers = new Map<string | undefined, number>();
  for (const [index, { accesses }] of history.entries()) {
    for (const access of accesses) if ('append' in access) writers.set(access.append, index);
  }
  const link = (from: number | undefined, to: number | undefined, kind: Dependency) => {
    if (from !== undefined && to !== undefined && from !== to) graph[from]!.push({ to, kind });
  };
  for (const list of final.values()) {
    list.forEach((element, i) => link(writers.get(list[i - 1]), writers.get(element), 'ww'));
  }
  for (const [index, { accesses, ended }] of history.entries()) {
    for (const { key, read } of accesses.filter((access) => 'read' in access)) {
      link(writers.get(read.at(-1)), index, 'wr');
      link(index, writers.get(final.get(key)?.[read.length]), 'rw');
    }
    history.forEach(({ begun }, later) => begun > ended && link(index, later, 'time'));
  }
  return graph;
}

/** Snapshot isolation permits exactly the cycles in which one rw follows another: write skew. */
function findCycle(graph: Graph, permitsSkew: boolean) {
  const finished = new Set<number>();
  const path: { state: number; text: string }[] = [];
  const visit = (node: number, avoidsRw: boolean): string | null => {
    const state = 2 * node + Number(avoidsRw);
    if (finished.has(state)) return null;
    const at = path.findIndex((step) => step.state === state);
    if (at >= 0)
      return `cycle: ${path
        .slice(at)
        .map(({ text }) => text)
        .join(' ')} T${node}`;
    for (const { to, kind } of graph[node]!) {
      if (avoidsRw && kind === 'rw') continue;
      path.push({ state, text: `T${node} -${kind}->` });
      const cycle = visit(to, permitsSkew && kind === 'rw');
      if (cycle !== null) return cycle;
      path.pop();
    }
    finished.add(state);
    return null;
  };
  return graph.reduce<string | null>((cycle, _, node) => cycle ?? visit(node, false), null);
}
