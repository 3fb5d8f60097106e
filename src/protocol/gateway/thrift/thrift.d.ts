/** The `thrift` package has no types. `protocols.ts` describes the methods that are used. */
declare module 'thrift/lib/nodejs/lib/thrift/*' {
  const exported: unknown;
  // eslint-disable-next-line no-restricted-exports -- The package is CommonJS.
  export default exported;
}
