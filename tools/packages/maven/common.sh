# shellcheck shell=bash
# Sourced by build.sh and test.sh: a quiet Maven with a local repository of its own.

# These JVMs end after seconds, so the optimizing compiler would cost more time than it saves.
quick='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'
repository=$CACHE/m2
mvn() { MAVEN_OPTS="$quick ${MAVEN_OPTS-}" command mvn -q -B -ntp -Dmaven.repo.local="$repository" -Dstyle.color=never "$@"; }
