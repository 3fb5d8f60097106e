/**
 * `ColumnCountOnRowFilter` passes the first cells of each row and family. It is one of HBase's test
 * classes, and is in HBase's test packages. Cellar implements it so that the tests of HBase's
 * client can run against Cellar.
 */
import { u32 } from '../../base/cell/index.ts';
import { BaseFilter, FILTER_INCLUDE, FILTER_NEXT_ROW } from '../../base/filter/index.ts';
import type { FilterCode } from '../../base/filter/index.ts';
import { DoNotRetryIOException } from '../../base/model/index.ts';
import type { FilterSpec } from '../../base/model/index.ts';

/** Java class name. */
export const COUNT_ON_ROW_FILTER = 'org.apache.hadoop.hbase.client.ColumnCountOnRowFilter';

/** Its serialized form is the limit, 4 bytes. */
export function countOnRowFilter(body: Uint8Array): FilterSpec {
  if (body.length !== 4) {
    throw new DoNotRetryIOException(`${COUNT_ON_ROW_FILTER} has ${body.length} bytes, not 4`);
  }
  const limit = u32(body, 0);
  return { type: 'CustomFilter', make: () => new CountOnRowFilter(limit) };
}

class CountOnRowFilter extends BaseFilter {
  readonly #limit: number;
  #count = 0;

  constructor(limit: number) {
    super();
    this.#limit = limit;
  }

  override filterCell(): FilterCode {
    return ++this.#count > this.#limit ? FILTER_NEXT_ROW : FILTER_INCLUDE;
  }

  override reset(): void {
    this.#count = 0;
  }
}
