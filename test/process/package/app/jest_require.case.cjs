'use strict';
const { expect, jest: runner, test } = require('@jest/globals');
const { register } = require('./scenario.cjs');

register({
  test,
  expect,
  timers: { fake: () => runner.useFakeTimers(), restore: () => runner.useRealTimers() },
  cellar: require('cellardb'),
  level: require('cellardb/level'),
  testing: require('cellardb/testing'),
});
