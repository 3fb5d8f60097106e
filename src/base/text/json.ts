/** JSON from users and peers: integers keep their digits, and a syntax error has a position. */

/** 2^53 has 16 digits, and begins with 9. */
const MAY_ROUND = /\d{17}|9\d{15}/;
/** An escape, a quote, or a long integer. A pattern for whole strings would overflow the stack. */
const TOKEN = /\\.|"|(?<![\d.eE+-])(-?\d{16,})(?:\.0+)?(?![\d.eE])/g;

/**
 * Parses JSON without rounding an integer. One that a double cannot keep is returned as a string of
 * its digits, or refused by RangeError. Throws SyntaxError.
 */
export function parseExactJson(text: string, largeIntegers: 'as text' | 'refuse'): unknown {
  const value: unknown = JSON.parse(text);
  if (!MAY_ROUND.test(text)) return value;
  let isInString = false;
  const quoted = text.replace(TOKEN, (token, digits?: string) => {
    if (token === '"') isInString = !isInString;
    if (digits === undefined || isInString || Number.isSafeInteger(Number(digits))) return token;
    if (largeIntegers === 'as text') return `"${digits}"`;
    // JSON.stringify writes a large double, such as 1e18, in this way.
    if (String(Number(digits)) === digits) return token;
    throw new RangeError(
      `the integer ${digits.slice(0, 40)} would be rounded: write it as text, in quotes`,
    );
  });
  return quoted === text ? value : JSON.parse(quoted);
}

/** Returns the length of the longest prefix that could begin valid JSON. V8 does not always say. */
export function findJsonError(text: string): number {
  const isValidStart = (length: number): boolean => {
    try {
      JSON.parse(text.slice(0, length));
      return true;
    } catch (error) {
      return new RegExp(`^Unexpected end| position ${length}\\b`).test((error as Error).message);
    }
  };
  let [valid, invalid] = [0, text.length + 1];
  while (invalid - valid > 1) {
    const middle = (valid + invalid) >> 1;
    if (isValidStart(middle)) valid = middle;
    else invalid = middle;
  }
  return valid;
}
