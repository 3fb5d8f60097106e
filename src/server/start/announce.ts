/** Records in a data folder how its server is reached, for commands that find the folder locked. */
import { StoreConnection } from '../../embedded/index.ts';
import { DiskFullException, IoException, RealFs, writeServerSecret } from '../../io/index.ts';
import type { Connection } from '../../base/model/index.ts';
import type { ServerTls } from '../net/tls.ts';

/** A store whose folder lock can name the address of its server. */
export interface Announcing {
  /** Writes the address beside the lock of the data folder; null removes it. */
  setAddress(address: string | null): Promise<void>;
}

/**
 * Returns the file that holds the server's certificate while a folder is served with TLS. A command
 * that can read the folder trusts exactly that certificate, whatever name it was issued for.
 */
export const servedCertificatePath = (folder: string): string => `${folder}/tmp/server.crt`;

/** Records the address, the certificate and the secret of `AllowedPaths`; null removes each. */
export async function announce(
  connection: Connection,
  address: string | null,
  tls: ServerTls | null,
  secret: string | null,
): Promise<void> {
  if (connection instanceof StoreConnection && !connection.service.isInMemory) {
    await writeCertificate(connection, tls?.certificate ?? null);
    if (connection.service.env.fs instanceof RealFs) await writeSecret(connection, secret);
  }
  if (isAnnouncing(connection)) await connection.setAddress(address);
}

async function writeCertificate({ service }: StoreConnection, pem: string | null): Promise<void> {
  const { fs } = service.env;
  const path = servedCertificatePath(service.layout.dir);
  if ((await fs.stat(path)) !== null) await fs.remove(path);
  if (pem === null) return;
  try {
    await fs.ensureFolder(service.layout.tmp);
    const file = await fs.open(path, 'create');
    await file.write(Buffer.from(pem), 0).finally(() => file.close());
  } catch (error) {
    // A server must start on a full disk, so that a table can be dropped.
    if (!(error instanceof DiskFullException)) throw error;
    await fs.remove(path);
  }
}

async function writeSecret({ service }: StoreConnection, secret: string | null): Promise<void> {
  if (secret === null) return writeServerSecret(service.layout.dir, null);
  try {
    // On a full disk, a command must still be able to copy the store.
    await service.withReserve(() => writeServerSecret(service.layout.dir, secret));
  } catch (error) {
    if (!(error instanceof IoException)) throw error;
    service.logger.warn({ err: error }, 'commands with --data may name only the allowed paths');
  }
}

function isAnnouncing(connection: Connection): connection is Connection & Announcing {
  return 'setAddress' in connection && typeof connection.setAddress === 'function';
}
