/**
 * Converts errors to HBase's exceptions. A client instantiates the exception by its class name, and
 * retries according to that class. So a user's mistake must arrive as DoNotRetryIOException or a
 * subclass, and a temporary failure as any other class.
 */
import { StoreException, shortenMessage } from '../../io/index.ts';
import type { ExceptionMessage } from '../../protocol/hbase/index.ts';

const HBASE = 'org.apache.hadoop.hbase.';

/** DoNotRetryIOException and its subclasses that servers send, without the package prefix. */
const FINAL_CLASSES = `DoNotRetryIOException ConcurrentTableModificationException InvalidFamilyOperationException
NamespaceExistException NamespaceNotFoundException ReplicationPeerNotFoundException
TableExistsException TableNotDisabledException TableNotEnabledException
TableNotFoundException UnknownRegionException UnknownScannerException client.DoNotRetryRegionException
client.RowTooBigException constraint.ConstraintException coprocessor.CoprocessorException
exceptions.FailedSanityCheckException exceptions.MasterStoppedException exceptions.MergeRegionException
exceptions.OutOfOrderScannerNextException exceptions.RequestTooBigException exceptions.ScannerResetException
exceptions.UnknownProtocolException io.hfile.CorruptHFileException ipc.BadAuthException ipc.EmptyServiceNameException
ipc.FatalConnectionException ipc.ServerTooBusyException ipc.UnknownServiceException ipc.UnsupportedCellCodecException
ipc.UnsupportedCompressionCodecException ipc.UnsupportedCryptoException ipc.WrongVersionException
quotas.QuotaExceededException quotas.SpaceLimitingException quotas.ThrottlingException regionserver.LeaseException
regionserver.NoSuchColumnFamilyException security.AccessDeniedException snapshot.CorruptedSnapshotException
snapshot.HBaseSnapshotException snapshot.RestoreSnapshotException snapshot.SnapshotCreationException
snapshot.SnapshotDoesNotExistException snapshot.SnapshotExistsException snapshot.SnapshotTTLExpiredException
snapshot.UnknownSnapshotException`;

/** The classes after which a client retries. */
const RETRIED_CLASSES = `CallDroppedException CallQueueTooBigException HBaseIOException MasterNotRunningException
MultiActionResultTooLarge NotServingRegionException PleaseHoldException RegionTooBusyException RetryImmediatelyException
ServiceNotRunningException client.RegionOfflineException client.WrongRowIOException
exceptions.RegionMovedException exceptions.RegionOpeningException exceptions.TimeoutIOException
ipc.CallTimeoutException ipc.SecurityNotEnabledException ipc.ServerNotRunningYetException
quotas.RpcThrottlingException regionserver.RegionServerAbortedException regionserver.RegionServerStoppedException
regionserver.WrongRegionException replication.ReplicationException`;

interface RemoteClass {
  readonly name: string;
  readonly doNotRetry: boolean;
}

/** By simple name: `TableNotFoundException`. */
const CLASSES: ReadonlyMap<string, RemoteClass> = new Map(
  [...namesOf(FINAL_CLASSES, true), ...namesOf(RETRIED_CLASSES, false)].map((known) => [
    known.name.slice(known.name.lastIndexOf('.') + 1),
    known,
  ]),
);

function namesOf(text: string, doNotRetry: boolean): RemoteClass[] {
  return text.split(/\s+/).map((name) => ({ name: HBASE + name, doNotRetry }));
}

const IO_EXCEPTION: RemoteClass = { name: 'java.io.IOException', doNotRetry: false };
const DO_NOT_RETRY: RemoteClass = { name: `${HBASE}DoNotRetryIOException`, doNotRetry: true };

/** An error to send to a client. `type` is the simple name of one of HBase's classes. */
export class RemoteException extends StoreException {
  readonly code: string;
  readonly retryable: boolean;

  constructor(type: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = type;
    this.retryable = !(CLASSES.get(type) ?? IO_EXCEPTION).doNotRetry;
  }
}

/** An exception of a user's filter or comparator in the Java kit. It is sent as its own class. */
export class JavaException extends StoreException {
  readonly code: string;
  readonly retryable: boolean;

  /** `stackTrace` begins with the class name and a colon. */
  constructor(stackTrace: string, retryable: boolean) {
    const colonAt = stackTrace.indexOf(':');
    super(stackTrace.slice(colonAt + 2));
    this.code = stackTrace.slice(0, colonAt);
    this.retryable = retryable;
  }
}

/** HBase's class for each of our errors that it knows by another name. */
const TRANSLATED: ReadonlyMap<string, string> = new Map([
  ['StoreClosedException', 'RegionServerStoppedException'],
  ['LogFailedException', 'RegionServerAbortedException'],
  ['CorruptionException', 'CorruptHFileException'],
]);

function classOf(error: unknown): RemoteClass {
  if (!(error instanceof StoreException)) return DO_NOT_RETRY;
  if (error instanceof JavaException) return { name: error.code, doNotRetry: !error.retryable };
  const known = CLASSES.get(TRANSLATED.get(error.code) ?? error.code);
  if (known !== undefined) return known;
  return error.retryable || error.code === 'IOException' ? IO_EXCEPTION : DO_NOT_RETRY;
}

/**
 * An error in the form in which it is sent. `isBug`: it is not a StoreException, so it is logged.
 */
export interface RemoteError extends ExceptionMessage {
  readonly isBug: boolean;
}

/** Returns the Java class and the text with which the error is sent. */
export function exceptionOf(error: unknown): RemoteError {
  const { name, doNotRetry } = classOf(error);
  return {
    isBug: !(error instanceof StoreException),
    className: name,
    stackTrace: `${name}: ${textOf(error, name)}`,
    doNotRetry,
    serverOverloaded: name.endsWith('.CallQueueTooBigException'),
  };
}

/**
 * Returns the message. As in HBase, an unchecked exception is wrapped, and its class begins the
 * text.
 */
function textOf(error: unknown, className: string): string {
  if (!(error instanceof Error)) return String(error);
  if (!(error instanceof StoreException)) return shortenMessage(`${error.name}: ${error.message}`);
  return error.code === 'IllegalArgumentException' && className.endsWith('.DoNotRetryIOException')
    ? `java.lang.IllegalArgumentException: ${error.message}`
    : error.message;
}
