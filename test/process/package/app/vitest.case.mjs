import { expect, test, vi } from 'vitest';
import * as cellar from 'cellardb';
import * as level from 'cellardb/level';
import * as testing from 'cellardb/testing';
import scenario from './scenario.cjs';

const timers = { fake: () => vi.useFakeTimers(), restore: () => vi.useRealTimers() };
scenario.register({ test, expect, timers, cellar, level, testing });
