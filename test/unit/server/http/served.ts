/** A server over a store in memory with table `t` (families `f` and `g`), closed after the test. */
import { request } from 'node:http';
import { onTestFinished } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreOptions } from '../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import type { HttpLimits } from '../../../../src/server/index.ts';

export async function served(options: StoreOptions = {}, limits: Partial<HttpLimits> = {}) {
  const connection = await openEmbedded('/data', { env: memoryEnv(), ...options });
  await connection.admin.createTable({ name: 't', families: ['f', 'g'] });
  const server = await startServer({ connection, http: { port: 0, limits } });
  onTestFinished(async () => {
    await server.close();
    await connection.close();
  });
  const url = server.addresses.http!;
  /** Starts a request whose body the test writes. The answer is its JSON plus `code`. */
  const start = (method: string, path: string, headers: Record<string, string> = {}) => {
    const body = request(url + path, {
      method,
      headers: { 'content-type': 'application/json', ...headers },
    });
    const answer = new Promise<Record<string, unknown>>((resolve, reject) => {
      body.on('error', reject).on('response', (response) => {
        void response.toArray().then((chunks) => {
          resolve({ code: response.statusCode, ...JSON.parse(Buffer.concat(chunks).toString()) });
        }, reject);
      });
    });
    return { body, answer };
  };
  const send = (method: string, path: string, content?: object | string, headers = {}) => {
    const { body, answer } = start(method, path, headers);
    const isRaw = typeof content !== 'object' || content instanceof Uint8Array;
    body.end(isRaw ? content : JSON.stringify(content));
    return answer;
  };
  return { connection, url, start, send };
}
