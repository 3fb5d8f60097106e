/** The errors of the network client, and the model's classes for the errors that servers send. */
import {
  CorruptionException,
  DiskFullException,
  FileNotFoundException,
  IoException,
  OWN_PEER,
  ReadOnlyException,
  StoreException,
  isError,
  type Peer,
} from '../io/index.ts';
import * as modelErrors from '../base/model/errors.ts';
import { InterruptedIOException, TransactionException, XaException } from '../base/model/index.ts';
import type { RemoteFailure } from '../protocol/hbase/client/index.ts';
import type { ErrorValue } from '../protocol/cellar/index.ts';

/** The other side cannot do this, and nothing was done. The message names what to use instead. */
export class UnsupportedOperationException extends StoreException {
  readonly code: string = 'UnsupportedOperationException';
  readonly retryable: boolean = false;
}

/** No server could be reached, or the connection broke. No write was applied. */
export class ConnectionException extends StoreException {
  readonly code: string = 'ConnectionException';
  readonly retryable: boolean = true;
}

/** TLS, Kerberos or the server's credentials check refused the connection. */
export class AuthenticationException extends StoreException {
  readonly code: string = 'AuthenticationException';
  readonly retryable: boolean = false;
  /** @internal Set if the server needs a login, and the client has sent none. */
  declare reason?: 'noLogin';
}

/** The operation's time ran out, and no write was applied. `cause` is the last failure. */
export class TimeoutException extends StoreException {
  readonly code: string = 'TimeoutException';
  readonly retryable: boolean = true;
}

/** A write was sent and no verdict came back: it may have been applied, or may still be. */
export class OutcomeUnknownException extends StoreException {
  readonly code: string = 'OutcomeUnknownException';
  readonly retryable: boolean = false;
}

/** A server's error that has no class here. `code` is the simple name of the server's class. */
export class RemoteException extends StoreException {
  readonly code: string;
  readonly retryable: boolean;

  constructor(code: string, message: string, retryable: boolean) {
    super(message);
    this.code = code;
    this.retryable = retryable;
  }
}

type ErrorClass = new (...args: never[]) => StoreException;

const CLASSES: ReadonlyMap<string, ErrorClass> = new Map(
  Object.entries<ErrorClass>({
    ...modelErrors,
    AuthenticationException,
    ConnectionException,
    CorruptionException,
    DiskFullException,
    FileNotFoundException,
    InterruptedIOException,
    IoException,
    ReadOnlyException,
    TransactionException,
    XaException,
  }),
);

/** Returns the error that a Cellar server threw, in its own class and with its fields. */
export function reviveError({ className, message, fields }: ErrorValue): Error {
  const known = CLASSES.get(className);
  if (known !== undefined) {
    // The constructors differ, and the fields hold everything that they set.
    return Object.assign(Reflect.construct<[string], Error>(Error, [message], known), fields);
  }
  const code = typeof fields['code'] === 'string' ? fields['code'] : className;
  return new RemoteException(code, message, fields['retryable'] === true);
}

/** Classes that subclass DoNotRetryIOException and can fail one action of a Multi. */
const FINAL_IN_MULTI: ReadonlySet<string> = new Set([
  'AccessDeniedException',
  'CoprocessorException',
  'CorruptHFileException',
  'FailedSanityCheckException',
  'InvalidLabelException',
  'QuotaExceededException',
  'RequestTooBigException',
  'SpaceLimitingException',
  'UnknownProtocolException',
]);

const RENAMED: ReadonlyMap<string, string> = new Map([['IOException', 'PlainIOException']]);

/** Returns a Java exception as the model's class of that name, or as a RemoteException. */
export function errorOfFailure({ className, text, doNotRetry }: RemoteFailure): StoreException {
  const code = className.slice(className.lastIndexOf('.') + 1);
  const message = text.split(/\n\s+at /, 1)[0]!.replaceAll(`${className}: `, '');
  // The model's class means something else: here the row was sent to a stale location.
  const known = code === 'WrongRegionException' ? undefined : (RENAMED.get(code) ?? code);
  if (known !== undefined && Object.hasOwn(modelErrors, known)) {
    return new modelErrors[known as keyof typeof modelErrors](message);
  }
  return new RemoteException(code, message, !(doNotRetry ?? FINAL_IN_MULTI.has(code)));
}

export const messageOf = (error: unknown): string =>
  isError(error) ? error.message : String(error);

/** Returns the error for something that Apache HBase cannot do. */
export function notOnHBase(what: string, remedy: string): UnsupportedOperationException {
  return new UnsupportedOperationException(`${what} is not available on Apache HBase: ${remedy}`);
}

/**
 * Throws UnsupportedOperationException unless `peer` has the protocol of this process. The message
 * calls them `who` and `self`.
 */
export function checkProtocol(
  peer: Partial<Peer>,
  who: string,
  self: string = 'this process',
): void {
  if (peer.protocol === OWN_PEER.protocol) return;
  throw new UnsupportedOperationException(
    `${who} runs Cellar ${peer.release ?? '0.9.0 or earlier'} and ${self} runs ${OWN_PEER.release}, whose protocols differ: restart the older one with the newer release`,
  );
}
