/** Random histories read by the scanner and by the plain model: same answers, whatever the layers, waits and limits. */
import { describe, expect, test } from 'vitest';
import { normalizeScan } from '../../../../src/base/model/index.ts';
import { modelScan } from '../../../unit/storage/region/scan/model.ts';
import { NOW, pick, randomCase } from '../../../unit/storage/region/scan/random_cases.ts';
import { runScan } from '../../../unit/storage/region/scan/support.ts';
import { scaled } from '../../../support/rounds.ts';

const HISTORIES = scaled(2000);

describe('random histories', () => {
  test('the scanner answers as the model does', async () => {
    for (let seed = 1; seed <= HISTORIES; seed++) {
      const { random, stores, options, readPoint } = randomCase(seed);
      const spec = normalizeScan(options);
      const want = modelScan(stores, spec, { nowMs: NOW, readPoint });
      for (const chance of [0, 0.3, 0.1]) {
        const hasRuns = chance === 0.1;
        for (const store of stores) Object.assign(store, { waits: random, chance, hasRuns });
        const limits = {
          resultsMax: 1 + Math.floor(random() * 4),
          bytesMax: pick(random, [1, 100, 10_000]),
          examinedMax: pick(random, [1, 5, 1000]),
        };
        const got = await runScan(stores, { spec, readPoint, nowMs: NOW, limits });
        expect(got, `seed ${seed}: ${JSON.stringify(options)}`).toEqual(want);
      }
    }
  });
});
