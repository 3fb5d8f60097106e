// Runs the test suite of abstract-level, which is written for tape, against the built package.
// Each database has a simulated disk of its own or, given a folder, lies in it.
import suite from 'abstract-level/test/index.js';
import test from 'tape';
import { CellarLevel } from '../../../dist/bundle/level.js';
import { TestMachine } from '../../../dist/bundle/testing.js';

const [folder] = process.argv.slice(2);
let count = 0;

function factory(options) {
  if (folder !== undefined) return new CellarLevel(`${folder}/${count++}`, options);
  const store = { env: new TestMachine().env, logSegmentBytes: 256 * 1024 };
  return new CellarLevel('/data', { ...options, store });
}

suite({ test, factory });
