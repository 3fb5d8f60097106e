/** Namespaces: their rules, and the manifest edits that create, modify and drop them. */
import { put, remove } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import {
  ConstraintException,
  NamespaceExistException,
  NamespaceNotFoundException,
  parseTableName,
} from '../../../base/model/index.ts';
import type { Catalog } from '../state/catalog.ts';

/** These exist without a record. */
const RESERVED: ReadonlySet<string> = new Set(['default', 'hbase']);

/** Returns the names of all namespaces, sorted. */
export function listNamespaces(manifest: Manifest): string[] {
  const names = [...manifest.all('namespace')].map((record) => record.name);
  return [...new Set([...RESERVED, ...names])].sort();
}

const exists = (manifest: Manifest, name: string): boolean =>
  RESERVED.has(name) || manifest.get('namespace', name) !== undefined;

/** Throws NamespaceNotFoundException. */
export function checkNamespaceExists(manifest: Manifest, name: string): void {
  if (exists(manifest, name)) return;
  throw new NamespaceNotFoundException(`Namespace ${name} does not exist`);
}

/** Throws NamespaceExistException. */
export function checkNamespaceIsNew(manifest: Manifest, name: string): void {
  if (exists(manifest, name)) throw new NamespaceExistException(`Namespace ${name} already exists`);
}

/** Returns the edit that creates a namespace at `tso`, or replaces its attributes. */
export function putNamespace(
  manifest: Manifest,
  name: string,
  configuration: Readonly<Record<string, string>>,
  tso: bigint,
): Edit {
  const createdTso = manifest.get('namespace', name)?.createdTso ?? tso;
  return put('namespace', { name, configuration, createdTso });
}

/** Returns the edit that drops a namespace. Throws NamespaceNotFoundException, ConstraintException. */
export function removeNamespace(manifest: Manifest, catalog: Catalog, name: string): Edit {
  if (RESERVED.has(name)) {
    throw new ConstraintException(`Reserved namespace ${name} cannot be removed`);
  }
  checkNamespaceExists(manifest, name);
  for (const table of catalog.tables()) {
    if (parseTableName(table.name).namespace !== name) continue;
    throw new ConstraintException(
      `Only empty namespaces can be removed. Namespace ${name} has table ${table.name}`,
    );
  }
  return remove('namespace', name);
}
