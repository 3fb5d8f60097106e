// Sends the same seeded random requests to HBase's REST gateway and to Cellar's, each on a table of
// its own, and compares statuses and bodies: node random.mjs REFERENCE_URL URL [SEEDS] [STEPS].
// Requests on which the two differ on purpose (docs/gateways.md) are not generated.
import assert from 'node:assert/strict';
import protobuf from 'protobufjs';
import { FORMATS, randomSource } from './random_requests.mjs';

const [reference, candidate, seeds = '3', steps = '400'] = process.argv.slice(2);
const sides = [reference, candidate].map((url, i) => ({
  url: `${url}/rest_random_${process.pid}_${i}`,
  scanners: [],
}));

/** Returns the numbers and bytes of a CellSet's fields as text. */
function protobufText(bytes, depth = 0) {
  const reader = protobuf.Reader.create(bytes);
  let text = '';
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    const isNested = depth === 0 || (depth === 1 && tag >> 3 === 2);
    const value = (tag & 7) === 0 ? reader.int64() : Buffer.from(reader.bytes());
    text += `${tag >> 3}(${isNested ? protobufText(value, depth + 1) : value.toString((tag & 7) === 0 ? 10 : 'base64')})`;
  }
  return text;
}

/** Frames may be cut differently. */
function withoutFrames(bytes) {
  const parts = [];
  for (let at = 0; at < bytes.length; at += 2 + bytes.readUInt16BE(at)) {
    parts.push(bytes.subarray(at + 2, at + 2 + bytes.readUInt16BE(at)));
  }
  return Buffer.concat(parts);
}

function bodyText(bytes, type, isFramed) {
  const text =
    type === FORMATS.protobuf
      ? protobufText(isFramed ? withoutFrames(bytes) : bytes)
      : bytes.toString('latin1');
  // An empty element has two spellings.
  return text.replace(/<(\w+)([^<>]*)><\/\1>/g, '<$1$2/>');
}

async function run(side, { method, path, scanner, headers, body, isFramed }) {
  const url = scanner === undefined ? side.url + path : side.scanners[scanner] + path;
  const response = await fetch(url, { method, headers, body });
  const bytes = Buffer.from(await response.arrayBuffer());
  const { status } = response;
  if (path === '/scanner' && status === 201) side.scanners.push(response.headers.get('location'));
  if (status !== 200) return { status, reason: bytes.toString().slice(0, 300) };
  const [type, ...cell] = ['content-type', 'x-row', 'x-column', 'x-timestamp'].map((name) =>
    response.headers.get(name),
  );
  const text = `${type} ${cell.join()} ${bodyText(bytes, type, isFramed)}`;
  return { status, text: text.replace(/\b1\d{12}\b/g, 'NOW') };
}

const statuses = new Map();
let differences = 0;

async function compare(request, label) {
  const [want, got] = await Promise.all(sides.map((side) => run(side, request)));
  statuses.set(want.status, (statuses.get(want.status) ?? 0) + 1);
  if (want.status !== got.status || want.text !== got.text) {
    differences++;
    console.log(`FAIL ${label}: ${JSON.stringify({ ...request, body: request.body?.toString() })}`);
    console.log(`  HBase  ${JSON.stringify(want)}\n  Cellar ${JSON.stringify(got)}`);
  }
  return want.status;
}

const ColumnSchema = ['f', 'g', 'n'].map((name) => ({ name, VERSIONS: name === 'f' ? 100 : 1 }));
const schema = { path: '/schema', headers: { 'content-type': FORMATS.json } };
for (let seed = 1; seed <= Number(seeds); seed++) {
  const body = JSON.stringify({ ColumnSchema });
  assert.equal(await compare({ ...schema, method: 'PUT', body }, 'create'), 201);
  try {
    const source = randomSource(seed);
    for (let step = 0; step < Number(steps) && differences < 20; step++) {
      const request = source.request();
      const status = await compare(request, `seed ${seed} step ${step}`);
      if (request.path !== '/scanner' || status !== 201) continue;
      // A scanner is read at once: when a gateway fetches its rows is its own matter.
      const scanner = sides[0].scanners.length - 1;
      const label = `seed ${seed} step ${step} ${request.body}`;
      for (let i = 0; i < 6 && (await compare({ ...source.next(), scanner }, label)) === 200;) i++;
      await compare({ method: 'DELETE', path: '', scanner }, label);
      for (const side of sides) side.scanners.length = 0;
    }
  } finally {
    await compare({ path: '/schema', method: 'DELETE' }, 'drop');
  }
}
const counts = [...statuses].sort().map(([status, count]) => `${count} × ${status}`);
console.log(`random requests: ${counts.join(', ')}; ${differences} differences`);
process.exitCode = differences === 0 ? 0 : 1;
