/** Random files for `cellar load`, each with the records that it stands for. */
import { gzipSync } from 'node:zlib';
import { codecs, mapOf, orderedKey, required } from '../../../src/index.ts';
import { seeded } from '../../../src/io/index.ts';

export const HOUR = 3_600_000;
const TEXTS = [
  'Oslo',
  'Zoë – 東京',
  'a,b;c|d',
  'say "hi"',
  'two,\nlines;',
  'back\\',
  'x'.repeat(400),
];
const KINDS = ['typed', 'indexed', 'expiring', 'created', 'columns'];
const FLAWS = [null, 'badLine', 'key', null, 'unique', 'time', null];

/** By the limits of `ToolCli`. A `spilled` file is above a mebibyte. */
const SIZES = {
  small: { linesMin: 2, moreLines: 50, domainParts: 8 },
  large: { linesMin: 700, moreLines: 500, domainParts: 8 },
  spilled: { linesMin: 700, moreLines: 200, domainParts: 400 },
};

function recordOf(random, i, hasMap, domainParts) {
  const pick = (list) => list[random.int(list.length)];
  const optional = {
    city: pick(TEXTS),
    age: pick([0, -7, 2 ** 31 - 1, -(2 ** 31), random.int(1e9)]),
    views: pick([-1n, 2n ** 63n - 1n, BigInt(random.int(1e9)) ** 2n]),
    score: pick([1.125, -0.5, 3, random.int(1e6) / 100]),
    active: random.chance(0.5),
    // The early dates can be read in either order of day and month.
    born: new Date(
      Date.UTC(1990 + random.int(40), random.int(12), 1 + random.int(i < 400 ? 12 : 31)),
    ),
    ...(hasMap && { cart: { [pick(TEXTS)]: i, tea: 2 } }),
  };
  const kept = Object.entries(optional).filter(() => random.chance(0.7));
  return { email: `${i}@${'example.'.repeat(domainParts)}org`, ...Object.fromEntries(kept) };
}

function textOf(value, { dates, separator }) {
  if (value instanceof Date) {
    const [year, month, day] = value.toISOString().split(/[-T]/);
    return {
      iso: value.toISOString(),
      us: `${month}/${day}/${year}`,
      uk: `${day}/${month}/${year}`,
    }[dates];
  }
  if (typeof value === 'number' && separator === ';') return String(value).replace('.', ',');
  return typeof value === 'object' ? JSON.stringify(value) : String(value ?? '');
}

function contentOf(names, lines, style) {
  if (style.separator === null) {
    const member = (value) =>
      typeof value === 'bigint' || value instanceof Date ? textOf(value, style) : value;
    const object = (line) => Object.fromEntries(names.map((name) => [name, member(line[name])]));
    return lines.map((line) => JSON.stringify(object(line))).join('\n');
  }
  const quote = (text) => (/[",;\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);
  const rows = lines.map((line) => names.map((name) => quote(textOf(line[name], style))));
  return [names, ...rows].map((row) => row.join(style.separator)).join(style.lineEnd);
}

function declarationOf(kind, random, { hasMap, hasParts }) {
  const { text, int, long, double, boolean, date } = codecs;
  const fields = {
    email: required(text),
    city: text,
    age: int,
    views: long,
    score: double,
    active: boolean,
    born: date,
  };
  const indexes = { byEmail: { on: ['email'], unique: true }, byCity: { on: ['city', 'age'] } };
  return {
    name: 't',
    fields: { ...fields, ...(hasMap && { cart: mapOf(int) }) },
    ...(hasParts && { key: orderedKey('text', 'int desc') }),
    ...((kind === 'indexed' || (kind === 'expiring' && random.chance(0.5))) && { indexes }),
    ...(kind === 'expiring' && { expiry: 'record', ttl: '100h' }),
  };
}

/** Returns a file and its flags. `lines` is the truth only if `flaw` is null. */
export function randomFile(seed, nowMs, size) {
  const { linesMin, moreLines, domainParts } = SIZES[size];
  const random = seeded(seed);
  const pick = (list) => list[random.int(list.length)];
  const [kind, flaw] = [KINDS[seed % KINDS.length], FLAWS[seed % FLAWS.length]];
  const isTyped = kind !== 'created' && kind !== 'columns';
  const [hasMap, hasParts, isSorted] = [0.3, 0.5, 0.3].map(
    (share) => isTyped && random.chance(share),
  );
  const hasTs = kind !== 'expiring' && (flaw === 'time' || random.chance(0.2));
  const lines = Array.from({ length: linesMin + random.int(moreLines) }, (_, i) => {
    const record = recordOf(random, i, hasMap, domainParts);
    const hours = kind === 'expiring' ? pick([null, null, -1, 2, 50]) : null;
    const deadline = hours === null ? undefined : new Date(nowMs + hours * HOUR).toISOString();
    const id = `k${isSorted ? 1000 + i : Math.imul(i, 2654435761) >>> 0}`;
    return {
      id,
      part: i - 9,
      HBASE_TS_KEY: nowMs - i - 1,
      ':expiry': deadline,
      ...record,
      record,
      hours,
    };
  });
  const early = Math.min(500, lines.length >> 1);
  const [line, other] = [pick(lines.slice(early)), pick(lines.slice(0, early))];
  if (flaw === 'badLine')
    Object.assign(line, isTyped ? pick([{ age: 2 ** 31 }, { email: undefined }]) : { id: '' });
  if (flaw === 'key') Object.assign(line, { id: other.id, part: other.part });
  if (flaw === 'unique') line.email = other.email;
  if (flaw === 'time') line.HBASE_TS_KEY = nowMs + 1000 * HOUR;

  const key = hasParts ? ['id', 'part'] : ['id'];
  const declaration = declarationOf(kind, random, { hasMap, hasParts });
  const fields = Object.keys(declaration.fields);
  const times = hasTs ? ['HBASE_TS_KEY'] : kind === 'expiring' ? [':expiry'] : [];
  const flags = isTyped ? ['--typed', '--key', key.join()] : ['--create'];
  const roles = ['HBASE_ROW_KEY', ...fields.map((name) => `${pick(['f', 'g'])}:${name}`), ...times];
  if (kind === 'columns') flags.push('--header', '--columns', roles.join());
  else if (random.chance(0.3)) flags.push('--duplicates');
  if (kind === 'created' && random.chance(0.5)) flags.push('--types', 'age=int');
  if (random.chance(0.6)) flags.push('--max-errors', '1');
  if (random.chance(0.3)) flags.push('--json');
  const separator = kind === 'columns' ? ',' : pick([',', ';', '\t', null]);
  const style = {
    separator,
    dates: pick(size === 'small' ? ['iso'] : ['iso', 'us', 'uk']),
    lineEnd: pick(['\n', '\r\n']),
  };
  const text = contentOf([...key, ...fields, ...times], lines, style);
  const content = random.chance(0.2) ? gzipSync(text) : text;
  // `1,125` may also be a whole number, until another line shows a decimal comma.
  const hasAmbiguousNumber = separator === ';' && lines.some(({ score }) => score === 1.125);
  return {
    content,
    flags,
    flaw,
    lines,
    hasTs,
    hasAmbiguousNumber,
    declaration: isTyped ? declaration : null,
  };
}
