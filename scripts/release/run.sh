#!/usr/bin/env bash
# `npm run release -- VERSION` prepares a release in build/release. It commits and publishes nothing,
# and can be run again until the version is listed as released. Needs Java 17, Maven and Python.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
root=$PWD
if [ $# != 1 ]; then
  echo 'usage: npm run release -- VERSION' >&2
  exit 2
fi
version=$1
commit=$(node -p "require('./test/release/fixture.ts').COMMITS[process.argv[1]] ?? ''" -- "$version")
if [ -n "$commit" ]; then
  echo "cannot release '$version': it is commit $commit, so its fixtures must stay as they are" >&2
  exit 2
fi
node scripts/release/set_version.mjs "$version"
rm -rf build/release

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
out=$work/release
mkdir "$out" "$work/app" "$work/fixtures"

echo '-- tarball'
npm pack --silent --pack-destination "$out"
(
  cd "$work/app"
  npm init --yes >/dev/null
  npm install --silent "$out/cellardb-$version.tgz"
  sed -n '/`bank.mjs`:$/,/^```$/p' "$root/README.md" | sed '1,/^```js$/d; $d' >bank.mjs
  node bank.mjs
  node_modules/.bin/cellar scan accounts --data bank.db | grep savings
  node_modules/.bin/cellar --version | grep -F "$version"
)

. test/support/java17.sh
# These parts build the executable and the kits, and try each of them in an empty folder.
bash test/interop/kits/run.sh package executable manual beam
platform=$(node -p 'process.platform + "-" + process.arch')
cp build/cellar "$out/cellar-$version-$platform"
cp build/LICENSE* "build/cellardb-$version-py3-none-any.whl" "$out"
cp kits/java/pom.xml "$out/cellar-kits-$version.pom"
for module in testing hbase-testing-util hbase1-testing-util hbase3-testing-util; do
  cp "kits/java/$module/target/cellar-$module-$version.jar" "$out"
  cp "kits/java/$module/pom.xml" "$out/cellar-$module-$version.pom"
done

for line in 1.20 2; do
  echo "-- connector for Flink $line"
  built=$root/connectors/flink/target/flink-$line/flink-connector-cellar-$line.jar
  jar=$out/flink-connector-cellar-$version-$line.jar
  rm -rf "$(dirname "$built")"
  path=$(sh connectors/flink/classpath.sh "$line" example/ExactlyOnceExample.java)
  cp "$built" "$jar"
  mkdir "$work/flink-$line"
  java -XX:TieredStopAtLevel=1 -Dlog4j2.level=off -cp "${path/"$built"/$jar}" ExactlyOnceExample \
    "$work/app/node_modules/cellardb/dist/cli/main.cjs" "$work/flink-$line"
done

echo '-- fixtures'
node test/release/write_data.mjs "$work/fixtures/data-$version.json.gz"
node test/release/write_migrations.mjs "$work/fixtures/migrations-$version.json.gz"
mv "$work"/fixtures/* test/release/
npx vitest run test/release/ test/process/{stored_data,migration/released_states}

(cd "$out" && shasum -a 256 -- *) >"$work/SHA256SUMS"
mv "$out" build/release
# The checksums come last, so a folder that has them is complete.
mv "$work/SHA256SUMS" build/release/
echo "Prepared build/release. Continue with the steps under Releasing in scripts/README.md."
