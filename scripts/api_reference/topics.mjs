// The pages of the reference, and which declarations each one has.
import { ReflectionKind } from 'typedoc';
import { isError, isExported } from './markdown.mjs';
import { isHelper } from './signatures.mjs';

/**
 * Each topic's file, title, guide in the manual, and pattern. A declaration belongs to the first topic
 * whose pattern matches `FILE#NAME`, where FILE is its path under src, or `errors` for an error.
 */
const TOPICS = [
  [
    'open',
    'Opening a store',
    'api',
    /^(embedded\/(?!backup|served)|core\/engine|storage|open\.ts|multiprocess|io\/(?!sim))(?!.*#(Backup|openReadOnly|ReadOnly))|cellar\/shared|api\.ts#\w*Connection$/,
  ],
  ['records', 'Typed records', 'records', /^(records|base\/model\/saved_types)\//],
  ['filters', 'Filters', 'filters', /filter.*#|^base\/cell\/cell_source/],
  [
    'transactions',
    'Transactions',
    'transactions',
    /(transactions|two_phase|client\/http\/|exactly_once).*#|#(Group|Portable)?Transact/,
  ],
  ['backups', 'Backups and exports', 'backup', /backup.*#|^tools|^embedded/],
  ['changes', 'The change feed', 'changes', /^base\/model\/change/],
  [
    'admin',
    'Administration',
    'api',
    /^base\/model\/(explain|.*#(\w*(Admin|Description|Schema|Status)$|Vacuum|Maintain|Chore|Normalize|Truncate|Drop|CreateTable|BulkLoad|DiskUse|Pending|RegionSwitch|FamilySpec|TableS|TableHistory))/,
  ],
  ['client', 'The client', 'cluster', /^client\//],
  ['server', 'The server', 'server', /^(server|protocol)\//],
  ['testing', 'Tests: `cellardb/testing`', 'node-tests', /^(testing|io\/sim)/],
  ['level', 'Level: `cellardb/level`', 'level', /^level\//],
  ['errors', 'Errors', 'troubleshooting', /^errors$/],
  ['tables', 'Tables and rows', 'api', /./],
];

/** @typedef {import('typedoc').DeclarationReflection} Declaration */

/**
 * Returns the topics with their declarations, both in alphabetical order. Throws if a topic has none.
 *
 * @type {(project: import('typedoc').ProjectReflection, fileOf: (entry: Declaration) => string) => import('./markdown.mjs').Topic[]}
 */
export function sortIntoTopics(project, fileOf) {
  const all = project
    .getReflectionsByKind(ReflectionKind.Module)
    .flatMap((module) => module.children)
    .filter((entry) => !entry.kindOf([ReflectionKind.Module, ReflectionKind.Reference]))
    .filter(
      (entry) => isExported(entry) || !isHelper(entry.name, entry.kindOf(ReflectionKind.TypeAlias)),
    )
    .sort((a, b) => a.name.localeCompare(b.name, 'en'));
  const topicOf = (entry) => {
    const key = isError(entry) ? 'errors' : `${fileOf(entry)}#${entry.name}`;
    return TOPICS.find((topic) => topic[3].test(key))[0];
  };
  return TOPICS.map(([name, title, guide]) => {
    const entries = all.filter((entry) => topicOf(entry) === name);
    if (entries.length === 0) throw new Error(`the topic ${name} has no declaration`);
    return {
      file: `${name}.md`,
      title,
      intro: `[The manual](../${guide}.md) introduces this topic.`,
      entries,
    };
  }).sort((a, b) => a.file.localeCompare(b.file, 'en'));
}
