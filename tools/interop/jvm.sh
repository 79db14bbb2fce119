# Sourced by the scripts here: builds one folder of Java against jars from Maven Central. Needs javac and mvn.
# shellcheck shell=bash
JVM_CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/oncelog-interop

# jvm_build FOLDER VERSION [SOURCE...]: resolves FOLDER/pom.xml with Kafka's VERSION and compiles the sources (all of the folder's
# unless named) when they, the JDK or its options changed; sets CP. Two at once wait for each other.
jvm_build() {
  local folder=$1 version=$2 out; shift 2
  local sources=("${@:-}"); test -n "${sources[0]}" || sources=("$folder"/*.java)
  folder=$(cd "$folder" && pwd)
  out=$JVM_CACHE/$(basename "${folder%/*}")-${folder##*/}-$version # two folders are named java
  mkdir -p "$out"
  exec 8>"$out/lock"; flock 8
  if ! test "$out/classpath.txt" -nt "$folder/pom.xml"; then
    mvn -q -B -f "$folder/pom.xml" -Dkafka.version="$version" dependency:build-classpath -Dmdep.outputFile="$out/classpath.tmp" >"$out/mvn.log" 2>&1 ||
      { echo "mvn could not fetch Kafka $version from Maven Central:" >&2; tail -5 "$out/mvn.log" >&2; return 1; }
    mv "$out/classpath.tmp" "$out/classpath.txt"; rm -rf "$out/classes"
  fi
  CP=$out/classes:$(cat "$out/classpath.txt")
  local file newest=${sources[0]}
  for file in "${sources[@]}"; do
    if test "$file" -nt "$newest"; then newest=$file; fi
  done
  local options=("-Xlint:all,-processing" --release 25) stamp
  stamp="$(javac -J--full-version) ${options[*]}" # this starts no JVM
  if ! test "$out/classes/built" -nt "$newest" || test "$(cat "$out/classes/built")" != "$stamp"; then
    rm -rf "$out/classes"; mkdir "$out/classes"
    javac "${options[@]}" -cp "$CP" -d "$out/classes" "${sources[@]}"
    echo "$stamp" >"$out/classes/built"
  fi
  exec 8>&-
}

# JVM_OPTS: small heaps, and slf4j-simple at WARN on stderr with the logger's name.
# The native libraries for compression and RocksDB load without a warning.
# shellcheck disable=SC2034 # the scripts that source this file use it
JVM_OPTS=(-Xmx256m -XX:+UseSerialGC --enable-native-access=ALL-UNNAMED
  -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -Dorg.slf4j.simpleLogger.showThreadName=false)
