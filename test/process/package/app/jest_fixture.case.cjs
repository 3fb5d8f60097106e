'use strict';
const { afterAll, beforeAll, beforeEach, expect, test } = require('@jest/globals');
const { registerFixture } = require('./scenario.cjs');

const [cellar, testing] = [require('cellardb'), require('cellardb/testing')];
registerFixture({ test, expect, hooks: { afterAll, beforeAll, beforeEach }, cellar, testing });
