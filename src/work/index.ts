export * from './scans.ts';
export * from './work.ts';
