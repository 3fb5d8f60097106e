// Compiles the stale files of bench/ to bench/peers/dist, where the peers resolve, without type checks.
// Their imports of src lead to the build, through a link.
import fs from 'node:fs';
import path from 'node:path';
import { transform } from 'rolldown/utils';
import { OPTIONS, USING_FILE, USING_HELPER } from '../scripts/compile.mjs';

const root = path.dirname(import.meta.dirname);
const out = path.join(root, 'bench/peers/dist');
const link = path.join(out, 'src');
if (!fs.lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink()) {
  fs.rmSync(out, { recursive: true, force: true });
  fs.mkdirSync(out, { recursive: true });
  fs.symlinkSync('../../../dist', link);
}

const names = ['bench/harness', 'bench/workloads']
  .flatMap((dir) =>
    fs.readdirSync(path.join(root, dir), { recursive: true }).map((name) => `${dir}/${name}`),
  )
  .filter((name) => name.endsWith('.ts'));
const typescript = { ...OPTIONS.typescript, declaration: undefined };
for (const name of ['bench/main.ts', 'test/interop/buckets/minio.ts', ...names]) {
  const [source, file] = [path.join(root, name), path.join(out, name.replace(/ts$/, 'js'))];
  if (fs.statSync(file, { throwIfNoEntry: false })?.mtimeMs > fs.statSync(source).ctimeMs) continue;
  const text = fs.readFileSync(source, 'utf8');
  const { code, errors } = await transform(source, text, { ...OPTIONS, typescript });
  if (errors.length > 0) throw new Error(errors.map(({ message }) => message).join('\n'));
  const helper = path.relative(path.dirname(file), path.join(link, USING_FILE));
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, code.replace(USING_HELPER, helper));
}
