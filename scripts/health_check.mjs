/**
 * The image's health check: `node health_check.mjs PORT PID` exits with 0 if `/health` responds with
 * 200. The command line of the process PID says whether the server uses TLS. If it requires client
 * certificates, the check presents the files in HEALTHCHECK_CERT and HEALTHCHECK_KEY, or else the
 * server's own.
 */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

const [port, pid] = process.argv.slice(2);
const text = { type: 'string' };
const { values: flags } = parseArgs({
  // With `docker run --init`, the server's command follows a `--`.
  args: readFileSync(`/proc/${pid}/cmdline`, 'utf8')
    .split('\0')
    .filter((word) => word !== '--'),
  options: { 'tls-cert': text, 'tls-key': text, 'tls-client-ca': text },
  strict: false,
});
const { HEALTHCHECK_CERT, HEALTHCHECK_KEY, CELLAR_TLS_PASSPHRASE } = process.env;
const identity = flags['tls-client-ca'] && {
  cert: readFileSync(HEALTHCHECK_CERT ?? flags['tls-cert']),
  key: readFileSync(HEALTHCHECK_KEY ?? flags['tls-key']),
  passphrase: CELLAR_TLS_PASSPHRASE,
};
const { get } = await import(flags['tls-cert'] ? 'node:https' : 'node:http');
// The certificate names the server's public address, not the container's loopback.
const options = { host: '127.0.0.1', port, path: '/health', rejectUnauthorized: false };
get({ ...options, ...identity }, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1)).on(
  'error',
  (error) => {
    process.stderr.write(`cannot get /health on port ${port}: ${error.message}\n`);
    process.exit(1);
  },
);
