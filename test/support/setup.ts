/** Runs before each test file. */
import { afterAll, afterEach } from 'vitest';
import { checkMistakes } from './mistakes.ts';

afterEach(checkMistakes);
afterAll(checkMistakes);
