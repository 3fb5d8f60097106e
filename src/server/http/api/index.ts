export { addApi, routeDependencies } from './api.ts';
export type { ApiOptions } from './dependencies.ts';
export { Authenticator } from '../../access/auth.ts';
export type { ApiAuth, ApiToken, ApiUser } from '../../access/auth.ts';
