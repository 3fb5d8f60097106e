/** Tests that run unchanged on the kit and on HBase's own mini cluster. */
package io.cellardb.tests.contract;
