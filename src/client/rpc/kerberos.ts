/**
 * SASL with GSSAPI (RFC 4752), as HBase's NettyHBaseSaslRpcClientHandler speaks it. The client sends
 * each token after its length. The server sends a status, then a token after its length or, if the
 * status is not 0, an exception's class and message.
 */
import type { Socket } from 'node:net';
import { StoreException } from '../../io/index.ts';
import { AuthenticationException, messageOf } from '../errors.ts';
import type { Address, KerberosOptions, OptionNames } from '../options.ts';
import { readExactly, withLength } from './stream.ts';

/** The part of the package `kerberos` that is used here. Tokens are in base64. */
interface GssClient {
  readonly contextComplete: boolean;
  step(challenge: string): Promise<string | null>;
  unwrap(challenge: string): Promise<string>;
  wrap(challenge: string, options: object): Promise<string>;
}

interface KerberosPackage {
  readonly GSS_MECH_OID_KRB5: number;
  initializeClient(service: string, options: object): Promise<GssClient>;
}

/** An optional peer dependency: a variable keeps the compiler and the bundler from resolving it. */
const PACKAGE_NAME: string = 'kerberos';
/** HBase: SaslUtil.SWITCH_TO_SIMPLE_AUTH, sent in place of a token's length. */
const SWITCH_TO_SIMPLE = -88;
const TOKEN_LENGTH_MAX = 1 << 20;
const NO_SECURITY_LAYER = 1;

/** Authenticates a socket after its preamble. Throws AuthenticationException, ConnectionException. */
export async function authenticate(
  socket: Socket,
  address: Address,
  options: KerberosOptions,
  names: OptionNames,
): Promise<void> {
  const kerberos = await loadPackage(names);
  const service = `${options.service ?? 'hbase'}@${options.host ?? address.host}`;
  const send = (token: string | null): void =>
    void socket.write(withLength(Buffer.from(token ?? '', 'base64')));
  try {
    const client = await kerberos.initializeClient(service, {
      mechOID: kerberos.GSS_MECH_OID_KRB5,
      ...(options.principal === undefined ? {} : { principal: options.principal }),
    });
    let challenge = '';
    do {
      send(await client.step(challenge));
      challenge = await readToken(socket, address, names);
    } while (!client.contextComplete);
    const offer = Buffer.from(await client.unwrap(challenge), 'base64');
    if (((offer[0] ?? 0) & NO_SECURITY_LAYER) === 0) {
      throw new Error(
        'the server requires SASL integrity or privacy, which this client does not have. Add authentication to hbase.rpc.protection and encrypt with TLS',
      );
    }
    send(await client.wrap(Buffer.of(NO_SECURITY_LAYER, 0, 0, 0).toString('base64'), {}));
  } catch (error) {
    if (error instanceof StoreException) throw error;
    throw new AuthenticationException(
      `Kerberos authentication to ${service} at ${address.key} failed: ${messageOf(error)}`,
      { cause: error },
    );
  }
}

async function loadPackage(names: OptionNames): Promise<KerberosPackage> {
  try {
    const loaded = (await import(PACKAGE_NAME)) as KerberosPackage & { default?: KerberosPackage };
    return loaded.default ?? loaded;
  } catch (error) {
    throw new AuthenticationException(
      `${names.kerberos} needs the package kerberos, which failed to load (npm install kerberos): ${messageOf(error)}`,
      { cause: error },
    );
  }
}

async function readToken(socket: Socket, address: Address, names: OptionNames): Promise<string> {
  const readInt = async (): Promise<number> =>
    (await readExactly(socket, 4, address)).readInt32BE();
  const readSized = async (): Promise<Buffer> => {
    const length = await readInt();
    if (length === SWITCH_TO_SIMPLE) {
      throw new Error(`the server has no Kerberos. Connect without ${names.kerberos}`);
    }
    if (length < 0 || length > TOKEN_LENGTH_MAX) throw new Error('the server does not speak SASL');
    return readExactly(socket, length, address);
  };
  const status = await readInt();
  const first = await readSized();
  if (status === 0) return first.toString('base64');
  throw new Error(`${first.toString()}: ${(await readSized()).toString()}`);
}
