/** The namespaces that a restore creates before it places its tables, and drops if it fails. */
import type { BackupHost } from '../../../core/engine/index.ts';
import type { NamespaceRecord } from '../../../storage/manifest/index.ts';

export class NewNamespaces {
  readonly #engine: BackupHost;
  readonly #backedUp: readonly NamespaceRecord[];
  readonly #created: string[] = [];

  constructor(engine: BackupHost, backedUp: readonly NamespaceRecord[]) {
    this.#engine = engine;
    this.#backedUp = backedUp;
  }

  /** Creates the namespace, with the configuration that the backup has, unless it exists. */
  async ensure(namespace: string): Promise<void> {
    const { schema } = this.#engine;
    if (schema.namespaces().includes(namespace)) return;
    const known = this.#backedUp.find(({ name }) => name === namespace);
    await schema.createNamespace(namespace, known?.configuration ?? {});
    this.#created.push(namespace);
  }

  /** Drops what `ensure` created. Never throws: a namespace that has a table by now stays. */
  async undo(): Promise<void> {
    const { schema, logger } = this.#engine;
    for (const namespace of this.#created.splice(0)) {
      await schema.dropNamespace(namespace).catch((err: unknown) => {
        logger.warn({ err, namespace }, 'failed to drop the namespace of a failed restore');
      });
    }
  }
}
