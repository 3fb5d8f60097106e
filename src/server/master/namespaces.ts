/** MasterService's methods on namespaces. */
import {
  ConstraintException,
  DoNotRetryIOException,
  parseTableName,
} from '../../base/model/index.ts';
import { decodeNamespace, encodeNamespace } from '../../protocol/hbase/index.ts';
import type { Master } from './master.ts';
import { nested } from './service.ts';
import type { AdminHandlers } from './service.ts';

export function namespaceHandlers(master: Master): AdminHandlers {
  const { schema, manifest } = master.engine;
  const descriptor = (name: string): Uint8Array => {
    const configuration = manifest.get('namespace', name)?.configuration ?? {};
    return encodeNamespace({ name, configuration });
  };
  return {
    CreateNamespace: (request, call) =>
      master.procedure({ request, call, kind: 'CreateNamespaceProcedure' }, async () => {
        const { name, configuration } = decodeNamespace(nested(request.descriptor));
        await schema.createNamespace(name, configuration);
      }),
    ModifyNamespace: (request, call) =>
      master.procedure({ request, call, kind: 'ModifyNamespaceProcedure' }, async () => {
        const { name, configuration } = decodeNamespace(nested(request.descriptor));
        master.checkNamespace(name);
        await schema.modifyNamespace(name, configuration);
      }),
    DeleteNamespace: (request, call) =>
      master.procedure({ request, call, kind: 'DeleteNamespaceProcedure' }, async () => {
        if (request.name === undefined) throw new DoNotRetryIOException('namespaceName is missing');
        const name = Buffer.from(request.name).toString();
        master.checkNamespace(name);
        checkEmpty(master, name);
        await schema.dropNamespace(name);
      }),
    GetNamespaceDescriptor: ({ value: name = '' }) => {
      master.checkNamespace(name);
      return { value: descriptor(name) };
    },
    ListNamespaceDescriptors: () => ({ schemas: schema.namespaces().map(descriptor) }),
    ListNamespaces: () => ({ names: schema.namespaces().map((name) => Buffer.from(name)) }),
  };
}

/** Throws ConstraintException, with HBase's message, if the namespace has tables. */
function checkEmpty({ engine }: Master, name: string): void {
  const tables = engine.catalog
    .userTables()
    .filter((table) => parseTableName(table.name).namespace === name);
  if (tables.length === 0 || name === 'default') return;
  throw new ConstraintException(
    `Only empty namespaces can be removed. Namespace ${name} has ${tables.length} tables`,
  );
}
