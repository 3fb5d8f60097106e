/** Patterns over names, as Java clients write them. On the filters' engine: JavaScript's own may take for ever. */
import { Meter, comparatorOf } from '../../filter/index.ts';
import type { Comparator } from '../../filter/index.ts';
import { DoNotRetryIOException, IllegalArgumentException } from '../../model/index.ts';

/** A test of whole names. Throws DoNotRetryIOException. */
export function namePattern(pattern: string): (name: string) => boolean {
  const isQuoteOpen = pattern.match(/\\Q.*?(?:\\E|$)|\\./gs)?.some(isOpenQuote) === true;
  try {
    // Alone first: within ours its parentheses might pair otherwise.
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
