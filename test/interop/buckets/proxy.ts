/** An HTTP proxy on loopback that counts requests and spoils those that a test picks. */
import { once } from 'node:events';
import { createServer, request as forward } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

/**
 *     drop, stall        the server acts; the connection then breaks, or stays silent
 *     cut, stall-body    the same, after the first bytes of the reply's body
 *     an object          the proxy's own reply; the server is not asked
 */
export type Fault = 'drop' | 'stall' | 'cut' | 'stall-body' | { status: number; body: string };

export const errorReply = (status: number, code: string, message = code): Fault => ({
  status,
  body: `<Error><Code>${code}</Code><Message>${message}</Message></Error>`,
});

export class FaultyProxy {
  requests = 0;
  faultOf: (request: IncomingMessage) => Fault | null = () => null;
  readonly #server = createServer((request, response) => this.#serve(request, response));
  #upstream = 0;

  /** Returns its own port. */
  async start(upstream: number) {
    this.#upstream = upstream;
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  stop() {
    this.#server.close().closeAllConnections();
  }

  #serve(request: IncomingMessage, response: ServerResponse) {
    this.requests++;
    const fault = this.faultOf(request);
    if (typeof fault === 'object' && fault !== null) {
      request.resume().on('end', () => response.writeHead(fault.status).end(fault.body));
      return;
    }
    const { method, url: path, headers } = request;
    const onward = forward({ host: '127.0.0.1', port: this.#upstream, method, path, headers });
    onward.on('error', () => response.destroy());
    onward.on('response', (reply) => relay(reply, response, fault));
    response.on('close', () => response.writableFinished || onward.destroy());
    request.pipe(onward);
  }
}

function relay(reply: IncomingMessage, response: ServerResponse, fault: Fault | null) {
  if (fault === 'drop') response.destroy();
  if (fault === 'drop' || fault === 'stall') return;
  response.writeHead(reply.statusCode!, reply.headers);
  if (fault === null || !(Number(reply.headers['content-length']) > 1)) {
    reply.pipe(response);
    return;
  }
  reply.once('data', (chunk: Buffer) => {
    response.write(
      chunk.subarray(0, chunk.length / 2),
      () => fault === 'cut' && response.destroy(),
    );
  });
}
