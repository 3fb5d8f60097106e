import { expect, test } from 'vitest';
import { CorruptionException, realEnv } from '../../../../src/io/index.ts';
import { errorFromData, errorToData } from '../../../../src/io/job_errors.ts';
import { throwForFolder, viewOfFolder } from '../../../../src/tools/export/index.ts';
import { scratchFolder } from '../../../support/processes.ts';

test("damage in a view is reported at the real path, from a worker's error too", async () => {
  const { dir } = await viewOfFolder(realEnv({ workersMax: 0 }), scratchFolder());
  const error = new CorruptionException('bad checksum', `${dir}/wal/1`, 8);
  for (const one of [error, errorFromData(errorToData(error))])
    expect(() => throwForFolder(one, '/data')).toThrow(
      /^bad checksum in \/data\/wal\/1 at offset 8$/,
    );
});
