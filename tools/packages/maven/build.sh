#!/bin/bash
# Called by ../build.sh: deploys oncelog-junit, which contains the programs, and oncelog-spring into the repository dist/packages/maven.
set -euo pipefail
: "${scratch:?}" "${root:?}" # ../build.sh sets them
cd "$(dirname "$0")"
. ./common.sh

# Maven Central's free limit for a month, in bytes. tools/release/README.md has its source.
limit=80000000

# A build from a clone has one program, and keeps it. A release has six, which would exceed the limit.
cp -R "$BINARIES/" "$scratch/programs"
programs=("$scratch"/programs/*/oncelog*)
test "${#programs[@]}" = 1 || rm -rf "$scratch"/programs/{darwin-amd64,windows-arm64}
echo "$VERSION" >"$scratch/programs/version" # a program from PATH must have it
export BINARIES=$scratch/programs

mkdir "$scratch/build"
cp -r pom.xml junit spring "$scratch/build"
cd "$scratch/build"
sed -i.old "s/0-SNAPSHOT/$VERSION/" pom.xml ./*/pom.xml
# Maven packs these directories into the jars with the classes, the sources and the documentation.
for directory in {junit,spring}/{target/classes,src/main/java,target/reports/apidocs}/META-INF; do
  mkdir -p "$directory"
  cp "$root/LICENSE" "$directory"
done
cat "$LICENSES" - >junit/target/classes/META-INF/third-party-licenses.txt <<'END'

===== Gson: https://github.com/google/gson, with its classes moved to the package io.github.oncelog.gson

Copyright 2008 Google Inc.
Licensed under the Apache License, Version 2.0. The file LICENSE in this directory has its text.
END
mvn deploy -DskipTests -Dmaven.install.skip=true -DaltDeploymentRepository="dist::default::file://$DIST"
size=$(($(find "$DIST" -type f -exec cat {} + | wc -c)))
if test "$size" -gt "$limit"; then
  echo "the files for Maven Central have $size bytes, but its free limit is $limit; leave out another program in tools/packages/maven/build.sh" >&2
  exit 1
fi

# install ARTIFACT: prints the command that copies an artifact into the user's local repository.
install() {
  local files=$DIST/io/github/oncelog/$1/$VERSION/$1-$VERSION
  printf 'mvn -q install:install-file -Dfile=%q -DpomFile=%q' "$files.jar" "$files.pom"
}
echo "$(install oncelog-junit) && $(install oncelog-spring)" >"$scratch/install"
