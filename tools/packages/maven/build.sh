#!/bin/bash
# Called by ../build.sh: deploys oncelog-junit, which contains the programs, and oncelog-spring into the repository dist/packages/maven.
set -euo pipefail
: "${scratch:?}" # ../build.sh sets it
cd "$(dirname "$0")"
. ./common.sh

mkdir "$scratch/build"
cp -r pom.xml junit spring "$scratch/build"
cd "$scratch/build"
sed -i.old "s/0-SNAPSHOT/$VERSION/" pom.xml ./*/pom.xml
mvn deploy -DskipTests -Dmaven.install.skip=true -DaltDeploymentRepository="dist::default::file://$DIST"

# install ARTIFACT: prints the command that copies an artifact into the user's local repository.
install() {
  local files=$DIST/io/github/oncelog/$1/$VERSION/$1-$VERSION
  printf 'mvn -q install:install-file -Dfile=%q -DpomFile=%q' "$files.jar" "$files.pom"
}
echo "$(install oncelog-junit) && $(install oncelog-spring)" >"$scratch/install"
