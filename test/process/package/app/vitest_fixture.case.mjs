import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import * as cellar from 'cellardb';
import * as testing from 'cellardb/testing';
import scenario from './scenario.cjs';

const hooks = { afterAll, beforeAll, beforeEach };
scenario.registerFixture({ test, expect, hooks, cellar, testing });
