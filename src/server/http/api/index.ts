export { addApi, routeDependencies } from './api.ts';
export type { ApiOptions } from './dependencies.ts';
export { Authenticator } from './auth.ts';
export type { ApiAuth, ApiToken, ApiUser } from './auth.ts';
