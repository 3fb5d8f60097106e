/** Receives the store's log messages, each with structured fields. A pino logger fits. */
export interface Logger {
  /** Logs a detail for diagnosis. */
  debug(fields: object, message: string): void;
  /** Logs an event of normal operation. */
  info(fields: object, message: string): void;
  /** Logs a problem that may need attention. */
  warn(fields: object, message: string): void;
  /** Logs a failure. */
  error(fields: object, message: string): void;
}

export const SILENT: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

/** Logs a warning that must not go unnoticed. Without a logger, Node prints it under `name`. */
export function warnOwner(
  logger: Logger,
  name: string,
  warning: string,
  fields: object = {},
): void {
  if (logger === SILENT) process.emitWarning(warning, name);
  else logger.warn(fields, warning);
}
