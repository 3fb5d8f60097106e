/**
 * `cellardb/level`: Cellar as an `abstract-level` database.
 *
 * @module cellardb/level
 */
export { CellarLevel } from './cellar_level.ts';
export type { CellarLevelOptions } from './options.ts';
