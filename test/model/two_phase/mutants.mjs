// One-line faults that the histories of history.ts must find; see ../sim/mutants.mjs.
export const TXN_MUTANTS = [
  {
    name: 'transactions: the conflict test is skipped after other commits',
    file: 'src/core/engine/transact/attempt.ts',
    from: 'readPoint.appliedHigh === high && readPoint.appliedLow === low',
    to: 'readPoint.appliedHigh === high',
  },
  {
    name: 'transactions: a small set of rows compares only their lengths',
    file: 'src/base/calls/row_keys.ts',
    from: 'if (at < 0) return true;',
    to: 'return true;',
  },
  {
    name: 'transactions: a scan omits the rows after its region',
    file: 'src/base/calls/prefix_scan.ts',
    from: 'checkUpperEnd(scope, scan);',
    to: ';',
  },
  {
    name: 'transactions: a scan omits the rows before its region',
    file: 'src/base/calls/prefix_scan.ts',
    from: 'throw outside(scope, from);',
    to: ';',
  },
].map((mutant) => ({ ...mutant, theme: 'transactions' }));
