/**
 * Cuts the text of a large CellSet between rows into documents of their own, because the parsers of
 * JSON and XML cannot pause. The pieces are well-formed if the whole is, and have its rows in order.
 * A text of an unusual shape stays whole.
 */

/** A piece ends after the first row that passes this size. */
export const PIECE_BYTES: number = 64 * 1024;
/** The values that each further piece repeats: its opening and closing, or its object and list. */
export const WRAPPER_VALUES = 2;
const HEAD_BYTES_MAX = 512;

const JSON_HEAD = /^\s*\{\s*"Row"\s*:\s*\[/;
const XML_HEAD = /^(?:<\?xml[^<>]*>)?\s*<CellSet(?:\s[^<>]*")?\s*>/;
const XML_ROW_END = '</Row>';

const [QUOTE, COMMA, BACKSLASH, SPACE] = [0x22, 0x2c, 0x5c, 0x20];
const [OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

const headOf = (body: Buffer, pattern: RegExp): number | undefined =>
  pattern.exec(body.toString('latin1', 0, HEAD_BYTES_MAX))?.[0].length;

/** Yields the texts of the pieces. */
export function* jsonPieces(body: Buffer): Generator<string, void, void> {
  const headLength = body.length > PIECE_BYTES ? headOf(body, JSON_HEAD) : undefined;
  if (headLength === undefined) return yield body.toString();
  const head = body.toString('utf8', 0, headLength);
  let from = headLength;
  for (let cut = findJsonCut(body, from); cut >= 0; cut = findJsonCut(body, from)) {
    yield `${head}${body.toString('utf8', from, cut)}]}`;
    from = cut + 1;
  }
  yield head + body.toString('utf8', from);
}

/** Returns the offset of the first comma between two rows that lies far enough after `from`, or -1. */
function findJsonCut(body: Buffer, from: number): number {
  let last = 0;
  let comma = -1;
  for (let at = from, depth = 0; at < body.length && depth >= 0; at++) {
    const byte = body[at]!;
    if (byte <= SPACE) continue;
    if (byte === OPEN_OBJECT && comma >= 0) return comma;
    const endsRow = byte === COMMA && depth === 0 && last === CLOSE_OBJECT;
    comma = endsRow && at - from >= PIECE_BYTES ? at : -1;
    last = byte;
    if (byte === OPEN_OBJECT || byte === OPEN_LIST) depth++;
    else if (byte === CLOSE_OBJECT || byte === CLOSE_LIST) depth--;
    else if (byte === QUOTE) {
      for (at++; at < body.length && body[at] !== QUOTE; at++) if (body[at] === BACKSLASH) at++;
    }
  }
  return -1;
}

/** Yields the texts of the pieces. */
export function* xmlPieces(body: Buffer): Generator<string, void, void> {
  const headLength = body.length > PIECE_BYTES ? headOf(body, XML_HEAD) : undefined;
  if (headLength === undefined) return yield body.toString();
  const head = body.toString('utf8', 0, headLength);
  let from = headLength;
  for (;;) {
    const at = body.indexOf(XML_ROW_END, from + PIECE_BYTES);
    if (at < 0) break;
    const rows = body.toString('utf8', from, at + XML_ROW_END.length);
    // In a comment, a CDATA section or an instruction, the end tag would be text.
    if (/<[!?]/.test(rows)) break;
    yield `${head}${rows}</CellSet>`;
    from = at + XML_ROW_END.length;
  }
  yield head + body.toString('utf8', from);
}
