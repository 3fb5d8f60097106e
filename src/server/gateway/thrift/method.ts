/** A method of a Thrift service: its arguments, its result and the work between them. */
import type { PortableConnection } from '../../../base/model/index.ts';
import type { ScannerLeases } from '../scanner_leases.ts';
import { callArguments } from './codecs.ts';
import type { Codec, Fields, FieldsIn, Steps } from './codecs.ts';
import type { OpenScan, ScanDependencies } from './open_scan.ts';
import type { Protocol, Reader } from './protocols.ts';

/** The server of a store in this process, which a connection does not know. */
export interface LocalServer {
  readonly clusterId: string;
  readonly startCode: number;
  /** The address of its native RPC, as this client would reach it. */
  readonly address: () => { readonly host: string; readonly port: number };
}

/** The dependencies of the calls of one client. */
export interface CallContext extends ScanDependencies {
  readonly connection: PortableConnection;
  readonly protocol: Protocol;
  readonly scanners: ScannerLeases<OpenScan>;
  /** Null in front of a remote server or cluster. */
  readonly server: LocalServer | null;
  /** Returns the size of the running call's request. */
  readonly requestBytes: () => number;
  /** Returns how many bytes of cells a response may have at present. */
  readonly responseBytesMax: () => number;
}

export interface Method {
  readonly read: (reader: Reader) => Steps<Readonly<Record<string, unknown>>>;
  /** Null for a method without a result. */
  readonly result: Codec<unknown, never> | null;
  readonly run: (args: never, context: CallContext) => unknown;
  /** The field id of each declared exception, by the `code` of the errors that it stands for. */
  readonly exceptions: Readonly<Record<string, number>>;
}

export type Methods = Readonly<Record<string, Method>>;

/** On the wire: every method that declares exceptions has IOError first, then IllegalArgument. */
export const IO_ERROR_ID = 1;
export const ILLEGAL_ARGUMENT: Method['exceptions'] = {
  IllegalArgumentException: 2,
  UnknownScannerException: 2,
};

/** Declares a method with a result. Errors that `exceptions` does not list become IOError. */
export function query<F extends Fields, Out>(
  fields: F,
  result: Codec<unknown, Out>,
  run: (args: FieldsIn<F>, context: CallContext) => NoInfer<Out> | Promise<NoInfer<Out>>,
  exceptions: Method['exceptions'] = {},
): Method {
  return { read: callArguments(fields), result, run, exceptions };
}

/** Declares a method without a result. */
export function command<F extends Fields>(
  fields: F,
  run: (args: FieldsIn<F>, context: CallContext) => Promise<unknown>,
  exceptions: Method['exceptions'] = {},
): Method {
  return { read: callArguments(fields), result: null, run, exceptions };
}

/**
 * Returns a function that declares methods which share `run`. Each has its own fields, and these
 * must give the arguments that `run` requires.
 */
export function variants<Args, Out>(
  result: Codec<unknown, Out> | null,
  run: (args: Args, context: CallContext) => NoInfer<Out> | Promise<NoInfer<Out>>,
  exceptions: Method['exceptions'] = {},
): <F extends Fields>(fields: F & (FieldsIn<F> extends Args ? unknown : never)) => Method {
  return (fields) => ({ read: callArguments(fields), result, run, exceptions });
}
