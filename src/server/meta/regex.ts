/**
 * Matches names with Java's patterns. It uses the filters' regex engine, because JavaScript's own
 * may backtrack without bound.
 */
import { Meter, comparatorOf } from '../../base/filter/index.ts';
import type { Comparator } from '../../base/filter/index.ts';
import { DoNotRetryIOException, IllegalArgumentException } from '../../base/model/index.ts';

/** Returns a function that matches whole names. Throws DoNotRetryIOException for a bad pattern. */
export function namePattern(pattern: string): (name: string) => boolean {
  const isQuoteOpen = pattern.match(/\\Q.*?(?:\\E|$)|\\./gs)?.some(isOpenQuote) === true;
  try {
    // Compile it alone first: inside our group, unbalanced parentheses could pair with ours.
    compiled(pattern);
    const whole = compiled(`\\A(?:${pattern}${isQuoteOpen ? '\\E' : ''})\\z`);
    return (name) => {
      const bytes = Buffer.from(name, 'utf8');
      return whole.compare(bytes, 0, bytes.length) === 0;
    };
  } catch (error) {
    if (!(error instanceof IllegalArgumentException)) throw error;
    throw new DoNotRetryIOException(`java.util.regex.PatternSyntaxException: ${error.message}`, {
      cause: error,
    });
  }
}

const isOpenQuote = (escape: string): boolean =>
  escape.startsWith('\\Q') && !escape.endsWith('\\E');

const compiled = (pattern: string): Comparator =>
  comparatorOf({ type: 'RegexStringComparator', pattern, flags: 0 }, new Meter());
