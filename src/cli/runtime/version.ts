/** The version that `--version` prints; a test holds it to package.json. */
export const VERSION = '0.9.0';
