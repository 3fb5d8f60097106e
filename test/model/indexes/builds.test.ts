import { test } from 'vitest';
import { seeds } from '../../support/rounds.ts';
import { runBuild } from './builds.ts';

test.each(seeds(40))('build %i beside writers and kills has the entries of a map', runBuild);
