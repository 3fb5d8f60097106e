// `npm run package [-- PART…]` builds the executable for this machine and, from it, the kits:
//
//     build/cellar, LICENSE*     the executable, and the licences that go with it
//     build/server/              the files that both kits carry
//     build/*.jar, build/*.whl   the parts `java` and `python`
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { licences } from '../bundle.mjs';
import { readNodeLicence, writeExecutable } from './executable.mjs';
import { buildArchive, buildScript } from './script.mjs';
import { readServerFiles } from './server_files.mjs';

const root = path.resolve(import.meta.dirname, '../..');
const out = path.join(root, 'build');
const server = path.join(out, 'server');
const isWindows = process.platform === 'win32';

/** @type {(name: string) => string} */
const read = (name) => readFileSync(path.join(root, name), 'utf8');
const { version } = JSON.parse(read('package.json'));

async function buildExecutable() {
  const contents = await readServerFiles(root);
  const installed = [...contents.keys()].filter((name) => name.endsWith('/package.json'));
  const notices = {
    LICENSE: read('LICENSE'),
    'LICENSE-node.txt': readNodeLicence(),
    'LICENSE-packages.txt': [
      read('dist/bundle/LICENCES.txt'),
      read('dist/console/LICENCES.txt'),
      ...licences(installed.map((name) => path.join(root, name).replaceAll(path.sep, '/'))),
      read('data/README.md'),
    ].join(`\n${'-'.repeat(80)}\n\n`),
  };
  const script = await buildScript(buildArchive(contents, version));
  const fileName = isWindows ? 'cellar.exe' : 'cellar';
  const executable = `${process.platform}-${process.arch}/${fileName}`;

  // Other commands keep their results here too, such as a prepared release.
  mkdirSync(out, { recursive: true });
  for (const name of readdirSync(out).filter((one) => /^(cellar|LICENSE|server$)/.test(one))) {
    rmSync(path.join(out, name), { recursive: true });
  }
  mkdirSync(path.dirname(path.join(server, executable)), { recursive: true });
  writeFileSync(path.join(server, 'main.cjs'), script);
  writeExecutable(script, path.join(server, executable));
  copyFileSync(path.join(server, executable), path.join(out, fileName));
  for (const [name, text] of Object.entries(notices)) {
    for (const folder of [out, server]) writeFileSync(path.join(folder, name), text);
  }
  // The Java kit checks its unpacked copies against these CRCs.
  const crcs = ['main.cjs', executable].map(
    (name) => `${name}=${crc32(readFileSync(path.join(server, name))).toString(16)}\n`,
  );
  writeFileSync(path.join(server, 'files.properties'), crcs.join(''));
}

function buildJars() {
  run('kits/java', 'mvn', ['-B', '-q', 'clean', 'package', '-DskipTests']);
  for (const module of [
    'testing',
    'hbase-testing-util',
    'hbase1-testing-util',
    'hbase3-testing-util',
  ]) {
    const jar = `cellar-${module}-${version}.jar`;
    copyFileSync(path.join(root, 'kits/java', module, 'target', jar), path.join(out, jar));
  }
}

function buildWheel() {
  const args = ['-m', 'pip', 'wheel', '-q', '--no-deps', '--wheel-dir', '../../build', '.'];
  run('kits/python', isWindows ? 'python' : 'python3', args);
}

/** @type {(folder: string, command: string, args: string[]) => void} */
function run(folder, command, args) {
  const options = { cwd: path.join(root, folder), stdio: 'inherit', shell: isWindows };
  const { status, error } = spawnSync(command, args, options);
  if (status === 0) return;
  throw new Error(
    `cannot build ${folder}: ${error?.message ?? `${command} ended with status ${status}`}; ` +
      `it needs ${command}. To leave it out, name the parts: npm run package -- ${NAMES}`,
  );
}

const PARTS = { executable: buildExecutable, java: buildJars, python: buildWheel };
const NAMES = Object.keys(PARTS).join('|');

try {
  const asked = process.argv.slice(2);
  const unknown = asked.find((name) => !Object.hasOwn(PARTS, name));
  if (unknown !== undefined) throw new Error(`no part is called ${unknown}; give ${NAMES}`);
  for (const [name, build] of Object.entries(PARTS)) {
    if (name !== 'executable' && asked.length > 0 && !asked.includes(name)) continue;
    await build();
    console.log(`built in ${out}: ${name}`);
  }
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
