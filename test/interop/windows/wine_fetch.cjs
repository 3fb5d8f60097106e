// Preloaded into the commands. Under Wine 8, Node's `fetch` fails with `connect UNKNOWN`, as does
// any socket that asks for TCP keep-alive before it has connected. This skips that request.
'use strict';
const { prototype } = process.getBuiltinModule('node:net').Socket;
const { setKeepAlive } = prototype;
prototype.setKeepAlive = function (...args) {
  return this.connecting ? this : setKeepAlive.apply(this, args);
};
