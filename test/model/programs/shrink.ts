/** Reduces a failing program to a small one that fails in the same way. */

/** The optional members of program.ts, other than flags. */
const OPTIONAL = new Set(
  'flaw size only bulk times start stop limit whileBefore pageBytes overlapping handling label readerGap splitAt producer'.split(
    ' ',
  ),
);

/** Removes steps and options for as long as `fails` holds. */
export async function shrink<P>(program: P, fails: (candidate: P) => Promise<boolean>) {
  const root = structuredClone(program);
  const reduce = async (node: unknown) => {
    if (typeof node !== 'object' || node === null) return;
    if (Array.isArray(node)) {
      for (let size = Math.ceil(node.length / 2); size >= 1; size >>= 1) {
        for (let at = node.length - size; at >= 0; at -= size) {
          const removed = node.splice(at, size);
          if (!(await fails(root))) node.splice(at, 0, ...removed);
        }
      }
    }
    for (const [name, value] of Object.entries(node).reverse()) {
      if (value === true || OPTIONAL.has(name)) {
        delete node[name];
        if (!(await fails(root))) node[name] = value;
      } else await reduce(value);
    }
  };
  // A step may become needless only when a later one has lost an option.
  await reduce(root);
  await reduce(root);
  return root;
}
