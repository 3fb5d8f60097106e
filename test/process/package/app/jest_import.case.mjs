import { expect, jest, test } from '@jest/globals';
import * as cellar from 'cellardb';
import * as level from 'cellardb/level';
import * as testing from 'cellardb/testing';
import scenario from './scenario.cjs';

const timers = { fake: () => jest.useFakeTimers(), restore: () => jest.useRealTimers() };
scenario.register({ test, expect, timers, cellar, level, testing });
