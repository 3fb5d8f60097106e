/** Classes that the kit's two artifacts and Hadoop share. They are not for tests to call. */
package io.cellardb.testing.internal;
