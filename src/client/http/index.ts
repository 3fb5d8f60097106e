/** The client of a server's HTTP API, and the two-phase transactions that run over it. */
export { ApiClient, ApiException, NoAnswerException } from './api_client.ts';
export type { ApiClientOptions, ApiCredentials } from './api_client.ts';
export { RemoteTransactions } from './remote_transactions.ts';
export { fetchWithTls } from './tls_fetch.ts';
