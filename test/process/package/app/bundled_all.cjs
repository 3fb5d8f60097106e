// An application for esbuild that uses the server, every codec and Level.
'use strict';
const cellar = require('cellardb');
const { CellarLevel } = require('cellardb/level');
const { inFolder, runCodecs, runServer } = require('./scenario.cjs');

async function main() {
  const value = await inFolder(async (dir) => {
    const db = new CellarLevel(dir);
    await db.put('k', 'v');
    return db.get('k').finally(() => db.close());
  });
  const values = await inFolder((dir) => runCodecs(cellar, dir));
  console.log(value, ...values, ...(await runServer(cellar)));
}

void main();
