// Lists what a built checkout offers to programs, one item a line: exports and their members, also
// those of the sub-paths, commands and flags, shell commands, settings and HTTP routes.
//
//   node test/release/surface.mjs CHECKOUT > ITEMS  # for record_surface.mjs
import { execFileSync } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import ts from 'typescript';

const root = path.resolve(process.argv[2]);
const load = (name) => import(pathToFileURL(path.join(root, 'dist', name)).href);
const library = await load('bundle/library.js');
const items = new Set();

/** The engine behind a connection is no part of the API. */
const INTERNAL_TYPES = new Set(['RegionServer', 'Env']);

const { bin, exports } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'));
/** Names of a sub-path are listed as `level/Name`. */
const subPaths = Object.entries(exports)
  .filter(([name, target]) => name !== '.' && target.import !== undefined)
  .map(([name, target]) => ({ prefix: `${name.slice(2)}/`, ...target.import }));

async function listExports() {
  for (const name of Object.keys(bin)) items.add(`bin ${name}`);
  for (const name of Object.keys(exports)) items.add(`path ${name}`);
  for (const name of Object.keys(library)) items.add(`export ${name}`);
  for (const { prefix, default: file } of subPaths) {
    const module = await import(pathToFileURL(path.join(root, file)).href);
    for (const name of Object.keys(module)) items.add(`export ${prefix}${name}`);
  }
}

function listTypes() {
  const entries = [{ prefix: '', ...(exports['.'].import ?? exports['.']) }, ...subPaths];
  const files = entries.map(({ types }) => path.join(root, types));
  const program = ts.createProgram(files, {
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ES2023,
    strict: true,
    types: [],
  });
  const checker = program.getTypeChecker();
  const isOurs = (symbol) =>
    symbol?.declarations?.some((node) => node.getSourceFile().fileName.includes('/dist/')) &&
    !symbol.declarations[0].getSourceFile().fileName.includes('/node_modules/');
  const listMembers = (name, type, depth) => {
    for (const part of type.isUnion() ? type.types : [type]) {
      if (part.isStringLiteral()) items.add(`value ${name} '${part.value}'`);
      if (INTERNAL_TYPES.has(part.symbol?.name)) continue;
      for (const member of checker.getPropertiesOfType(part).filter(isOurs)) {
        if (member.name.startsWith('#') || member.name === 'prototype') continue;
        const memberName = `${name}.${member.name.replace(/^__@(\w+)@\d+$/, '@$1')}`;
        items.add(`member ${memberName}`);
        const memberType = checker.getNonNullableType(checker.getTypeOfSymbol(member));
        listArguments(memberName, memberType);
        // Options may nest objects whose types have no name of their own.
        const isAnonymous = memberType.symbol?.name === '__type' && !memberType.aliasSymbol;
        if (depth > 0 && isAnonymous) listMembers(memberName, memberType, depth - 1);
      }
    }
  };
  const listArguments = (name, type) => {
    for (const { parameters, minArgumentCount } of [
      ...type.getCallSignatures(),
      ...type.getConstructSignatures(),
    ]) {
      for (let count = minArgumentCount; count <= parameters.length; count++) {
        items.add(`call ${name}/${count}`);
      }
    }
  };
  const listExport = (prefix, exported) => {
    const { flags } = exported;
    const name = prefix + exported.name;
    const symbol = flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    if (symbol.flags & ts.SymbolFlags.Type) {
      items.add(`type ${name}`);
      listMembers(name, checker.getDeclaredTypeOfSymbol(symbol), 2);
    }
    if (symbol.flags & ts.SymbolFlags.Value) listArguments(name, checker.getTypeOfSymbol(symbol));
  };
  for (const [i, { prefix }] of entries.entries()) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(files[i]));
    for (const exported of checker.getExportsOfModule(module)) listExport(prefix, exported);
  }
}

async function listCommands() {
  const { Command } = createRequire(path.join(root, 'package.json'))('commander');
  const listCommand = (prefix, command) => {
    for (const name of [command.name(), ...command.aliases()]) {
      const line = `${prefix} ${name}`;
      const { registeredArguments: taken } = command;
      const least = taken.filter((argument) => argument.required).length;
      for (let count = least; count <= taken.length; count++) items.add(`${line} /${count}`);
      for (const { short, long, required } of command.options) {
        for (const flag of [short, long])
          if (flag) items.add(`${line} ${flag}${required ? '=' : ''}`);
      }
      for (const child of command.commands) listCommand(line, child);
    }
  };
  Command.prototype.parseAsync = async function () {
    listCommand('command', this);
  };
  const { runCli } = await load('cli/run.js');
  // The second path is that of the releases up to 0.1.0-2.
  const { processHost } = await load('cli/runtime/host.js').catch(() => load('cli/serve.js'));
  const env = library.realEnv();
  const { stdout, stderr } = process;
  const serveHost = processHost(env, () => null);
  await runCli([], { env, stdout, stderr, variables: {}, terminal: null, serveHost });
}

async function listRoutesAndSettings() {
  subscribe('fastify.initialization', ({ fastify }) => {
    fastify.addHook('onRoute', ({ method, url }) => {
      for (const one of [method].flat()) items.add(`route ${one} ${url}`);
    });
  });
  const server = await library.startServer({ port: 0, http: { api: { allowReset: true } } });
  await (await fetch(`${server.addresses.http}/health`)).text();
  for (const { name } of server.connection.knobs()) items.add(`setting ${name}`);
  await server.close();
}

async function listShellCommands() {
  const dir = mkdtempSync(path.join(tmpdir(), 'cellar-surface-'));
  const cli = path.join(root, 'dist/cli/main.cjs');
  const help = execFileSync(process.execPath, [cli, 'shell', '--data', dir], { input: 'help\n' });
  rmSync(dir, { recursive: true });
  for (const [line] of help.toString().matchAll(/^ {2}.*$/gm)) {
    for (const name of line.replace(/^ {2}\w+ {2}/, '').match(/\w+/g)) items.add(`shell ${name}`);
  }
}

await listExports();
listTypes();
await listCommands();
await listRoutesAndSettings();
await listShellCommands();
console.log([...items].sort().join('\n'));
