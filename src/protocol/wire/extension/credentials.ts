/** The reason for a 401, which the server and its clients word alike. */

/** Returns why a request with this Authorization header was not authenticated. */
export function credentialsRefusal(authorization: string | undefined): string {
  if (authorization === undefined) return 'a user and password, or a token, are missing';
  return /^bearer /i.test(authorization) ? 'the token is wrong' : 'the user or password is wrong';
}
