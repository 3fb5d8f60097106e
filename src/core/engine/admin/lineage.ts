/**
 * Records which tables were made from which, by name, so that a vacuum can list the other copies of
 * a table's data after compactions have ended the sharing of files.
 *
 *     setting                         value
 *     table.source/<copy>/<source>    empty
 */
import {
  nameOnDisk,
  put,
  remove,
  settingsUnder,
  tablePath,
} from '../../../storage/manifest/index.ts';
import type { Edit, ManifestReader } from '../../../storage/manifest/index.ts';
import { backupDetail } from '../install/log_archive.ts';

const PREFIX = 'table.source/';

/** A lineage edge: `copy` was made from `source`. */
type LineageEdge = readonly [copy: string, source: string];

const settingOf = (edge: LineageEdge): string => PREFIX + edge.join('/');

function readLineage(manifest: ManifestReader): LineageEdge[] {
  return [...settingsUnder(manifest, PREFIX).keys()].map(
    (key) => key.split('/') as [string, string],
  );
}

/** Returns the edits that record the edges that the manifest lacks. */
export function recordLineage(manifest: ManifestReader, edges: readonly LineageEdge[]): Edit[] {
  const names = edges.filter(([copy, source]) => copy !== source).map(settingOf);
  return [...new Set(names)]
    .filter((name) => manifest.get('setting', name) === undefined)
    .map((name) => put('setting', { name, value: '' }));
}

/** As `recordLineage`, for new tables. It also forgets the copies of which nothing is left. */
export function recordCopies(manifest: ManifestReader, edges: readonly LineageEdge[]): Edit[] {
  const known = readLineage(manifest);
  const inUse = new Set([
    ...edges.flat(),
    ...known.map(([, source]) => source),
    ...[...manifest.all('table')].map(({ name }) => name),
    ...[...manifest.all('snapshot')].flatMap(({ schemas }) => schemas.map(({ name }) => name)),
    ...[...manifest.all('backup')].flatMap((record) => backupDetail(record).tables),
  ]);
  const gone = known.filter(([copy]) => !inUse.has(copy));
  return [
    ...gone.map((edge) => remove('setting', settingOf(edge))),
    ...recordLineage(manifest, edges),
  ];
}

/**
 * Infers lineage from paths, because earlier releases recorded none: a clone's files stay in its
 * source's folder until they are compacted.
 */
export function inferLineage(manifest: ManifestReader): LineageEdge[] {
  const owners = new Map([...manifest.all('table')].map(({ id, name }) => [id, name]));
  for (const { tables, schemas } of manifest.all('snapshot')) {
    tables.forEach(({ id }, i) => owners.set(id, schemas[i]!.name));
  }
  return [...manifest.all('file')].flatMap(({ path, tableId }): LineageEdge[] => {
    const owner = owners.get(tableId);
    const [, namespace, table] = /^data\/([^/]+)\/([^/]+)\//.exec(path) ?? [];
    if (owner === undefined || table === undefined) return [];
    const folder = `${namespace}/${table}`;
    if (folder === tablePath(owner)) return [];
    // The folder stands for a source that is gone, which still connects its clones.
    const source = [...owners.values()].find((name) => tablePath(name) === folder);
    return [[owner, source ?? nameOnDisk(`${namespace}:${table}`).replace(/^default:/, '')]];
  });
}

/** Returns the table's name and the names of its sources, its copies and theirs. */
export function relativesOf(manifest: ManifestReader, name: string): Set<string> {
  const edges = [...readLineage(manifest), ...inferLineage(manifest)];
  const relatives = new Set([name]);
  for (const relative of relatives) {
    for (const [copy, source] of edges) {
      if (copy === relative || source === relative) relatives.add(copy).add(source);
    }
  }
  return relatives;
}
