/** The oracle's state in the manifest, which for a store without a folder is in memory. */
import { type Manifest, type OracleRecord, put } from '../manifest/index.ts';
import { familySettings, TTL_FOREVER } from '../../base/model/index.ts';

/** On disk: the setting with the millisecond up to which the store may be ahead of the clock. */
export const LEAD_SETTING = 'oracle.acceptedMs';

/** Where the oracle keeps its state. A save is durable when it settles. */
export interface OraclePersistence {
  load(): OracleRecord | null;
  save(record: OracleRecord): Promise<void>;
  /** Stores the lead over the clock that a repair has accepted. If absent, none can be accepted. */
  readonly lead?: {
    /** Returns 0 if no lead was accepted. */
    load(): number;
    save(ms: number): Promise<void>;
    /** Returns whether running ahead of the clock would expire the cells of some family early. */
    expiresCells(): boolean;
  };
}

/** Returns the persistence of the store that has this manifest. */
export function inManifest(manifest: Manifest): OraclePersistence {
  return {
    load: () => manifest.oracle,
    save: (record) => manifest.commit([put('oracle', record)]),
    lead: {
      load: () => Number(manifest.get('setting', LEAD_SETTING)?.value ?? 0),
      save: (ms) => manifest.saveSetting(LEAD_SETTING, String(ms)),
      expiresCells: () =>
        [...manifest.all('table')]
          .filter(({ droppedTso }) => droppedTso === null)
          .flatMap(({ schemas }) => schemas.at(-1)?.schema.families ?? [])
          .some((family) => familySettings(family).ttlSeconds !== TTL_FOREVER),
    },
  };
}
