/** The errors of the data model, with HBase's class names where HBase has one. */
import { StoreException } from '../../io/index.ts';

/** The request is refused, and a retry will not help. */
export class DoNotRetryIOException extends StoreException {
  readonly code: string = 'DoNotRetryIOException';
  readonly retryable: boolean = false;
}

/** A mutation names another row than the call that it was passed to. */
export class WrongRowIOException extends DoNotRetryIOException {
  override readonly code: string = 'WrongRowIOException';
}

/** `batch` asks for parts of rows, but the filter decides on whole rows. (HBase: org.apache.hadoop.hbase.filter.) */
export class IncompatibleFilterException extends DoNotRetryIOException {
  override readonly code: string = 'IncompatibleFilterException';
}

/** A row is too large to be handed out whole. (HBase: org.apache.hadoop.hbase.client.) */
export class RowTooBigException extends DoNotRetryIOException {
  override readonly code: string = 'RowTooBigException';
}

/** The scanner lost its position. Scan again from the last row. (HBase: org.apache.hadoop.hbase.exceptions.) */
export class ScannerResetException extends DoNotRetryIOException {
  override readonly code: string = 'ScannerResetException';
}

/** An error that HBase reports as a plain java.io.IOException. */
export class PlainIOException extends StoreException {
  readonly code: string = 'IOException';
  readonly retryable: boolean = true;
}

/** An argument breaks a rule of the API. */
export class IllegalArgumentException extends StoreException {
  readonly code: string = 'IllegalArgumentException';
  readonly retryable: boolean = false;
}

/** A typed table was asked to change a record that does not exist. */
export class RecordNotFoundException extends StoreException {
  readonly code: string = 'RecordNotFoundException';
  readonly retryable: boolean = false;
}

/** A write would give two records the same values in a unique index. Nothing was written. */
export class DuplicateValueException extends DoNotRetryIOException {
  override readonly code: string = 'DuplicateValueException';
  /** The name of the index. */
  readonly index: string = '';
  /** The row key of the record that has these values. */
  readonly key: Uint8Array = new Uint8Array(0);
}

/** An index is being built, was dropped, or was not ready at the time that is read. */
export class IndexNotReadyException extends DoNotRetryIOException {
  override readonly code: string = 'IndexNotReadyException';
}

/** There is no table of this name. */
export class TableNotFoundException extends StoreException {
  readonly code: string = 'TableNotFoundException';
  readonly retryable: boolean = false;
}

/** A table of this name exists. */
export class TableExistsException extends StoreException {
  readonly code: string = 'TableExistsException';
  readonly retryable: boolean = false;
}

/** The operation needs the table disabled. */
export class TableNotDisabledException extends StoreException {
  readonly code: string = 'TableNotDisabledException';
  readonly retryable: boolean = false;
}

/** The table is disabled. */
export class TableNotEnabledException extends StoreException {
  readonly code: string = 'TableNotEnabledException';
  readonly retryable: boolean = false;
}

/** The table has no family of this name. */
export class NoSuchColumnFamilyException extends StoreException {
  readonly code: string = 'NoSuchColumnFamilyException';
  readonly retryable: boolean = false;
}

/** A family may not be added, changed or dropped this way. */
export class InvalidFamilyOperationException extends StoreException {
  readonly code: string = 'InvalidFamilyOperationException';
  readonly retryable: boolean = false;
}

/** There is no namespace of this name. */
export class NamespaceNotFoundException extends StoreException {
  readonly code: string = 'NamespaceNotFoundException';
  readonly retryable: boolean = false;
}

/** A namespace of this name exists. */
export class NamespaceExistException extends StoreException {
  readonly code: string = 'NamespaceExistException';
  readonly retryable: boolean = false;
}

/** A namespace still has tables, or is reserved. */
export class ConstraintException extends StoreException {
  readonly code: string = 'ConstraintException';
  readonly retryable: boolean = false;
}

/** A row lies outside the region of the operation. The message names the row. */
export class WrongRegionException extends StoreException {
  readonly code: string = 'WrongRegionException';
  readonly retryable: boolean = false;
}

/** No region has this name. */
export class UnknownRegionException extends StoreException {
  readonly code: string = 'UnknownRegionException';
  readonly retryable: boolean = false;
}

/** A transaction conflicted with other commits on every attempt. Nothing was written. */
export class TransactionConflictException extends StoreException {
  readonly code: string = 'TransactionConflictException';
  readonly retryable: boolean = true;
}

/**
 * A prepared snapshot or serializable transaction has locked the row. The message names its label.
 */
export class RowLockedByTransaction extends StoreException {
  readonly code: string = 'RowLockedByTransaction';
  readonly retryable: boolean = true;
}

/**
 * Prepared transactions write to the table or family. The message lists their labels. Commit or
 * roll them back first, or pass `force`.
 */
export class TableHasPreparedTransactions extends StoreException {
  readonly code: string = 'TableHasPreparedTransactions';
  readonly retryable: boolean = false;
}

/** The memstores stayed full for longer than `busyTimeoutMs`. Retryable. */
export class RegionTooBusyException extends StoreException {
  readonly code: string = 'RegionTooBusyException';
  readonly retryable: boolean = true;
}

/** `getSync` would have to read the disk. Use `get`, or open the store with `blockingReads`. */
export class NotInMemoryException extends StoreException {
  readonly code: string = 'NotInMemoryException';
  readonly retryable: boolean = true;
}

/** The store was closed. */
export class StoreClosedException extends StoreException {
  readonly code: string = 'StoreClosedException';
  readonly retryable: boolean = false;
}

/** The WAL could not be written or synced. The store refuses writes until it is reopened. */
export class LogFailedException extends StoreException {
  readonly code: string = 'LogFailedException';
  readonly retryable: boolean = false;
}

/** The folder was written by a newer version. */
export class NewerVersionException extends StoreException {
  readonly code: string = 'NewerVersionException';
  readonly retryable: boolean = false;
}

/** The oracle allocates no TSOs, because the clock is too far behind the last one. */
export class TsoNotCalibrated extends StoreException {
  readonly code: string = 'TsoNotCalibrated';
  readonly retryable: boolean = true;
}

/** The TSOs of this millisecond are used up, and the oracle could not move on in time. */
export class TsoExhausted extends StoreException {
  readonly code: string = 'TsoExhausted';
  readonly retryable: boolean = true;
}

/** The oracle's saved state cannot be read while data exists. */
export class TsoStateLost extends StoreException {
  readonly code: string = 'TsoStateLost';
  readonly retryable: boolean = false;
}

/** A table snapshot or pin of this name already exists. */
export class SnapshotExistsException extends StoreException {
  readonly code: string = 'SnapshotExistsException';
  readonly retryable: boolean = false;
}

/** There is no table snapshot or pin of this name. */
export class SnapshotDoesNotExistException extends StoreException {
  readonly code: string = 'SnapshotDoesNotExistException';
  readonly retryable: boolean = false;
}

/**
 * The requested TSO is older than the retained history. The message names the oldest readable one.
 */
export class SnapshotTooOld extends StoreException {
  readonly code: string = 'SnapshotTooOld';
  readonly retryable: boolean = false;
}

/** The requested TSO is newer than every TSO allocated so far. */
export class SnapshotInFuture extends StoreException {
  readonly code: string = 'SnapshotInFuture';
  readonly retryable: boolean = false;
}

/** Commits at or below this TSO did not become durable in time. */
export class SnapshotNotVisible extends StoreException {
  readonly code: string = 'SnapshotNotVisible';
  readonly retryable: boolean = true;
}
