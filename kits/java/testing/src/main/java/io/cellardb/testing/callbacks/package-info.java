/**
 * Runs the test's own filters and comparators for the server. It is no API. The protocol is
 * specified in the server's {@code src/server/callbacks/jvm.ts}.
 */
package io.cellardb.testing.callbacks;
