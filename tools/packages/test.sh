#!/bin/bash
# test.sh [pypi] [npm] [maven] [go]: builds the packages, and tests each one outside the checkout. It does what docs/guides/testing.md says, with a
# correct service and with faulty ones, runs the command that the package brings, and checks that the broker ends with the test runner.
# Then it runs the project in examples/projects that uses the package.
# Environment: that of build.sh. ALL=1 adds the slow tests: more test runners and frameworks, and the installation from a git URL.
set -euo pipefail
. "$(dirname "$0")/settings.sh"
export guides=$root/docs/guides works=$root/tools/release/works.sh examples=$root/examples/testing

# snippet LANGUAGE TITLE [GUIDE]: the first example in that language below that title of a guide, by default testing.md.
snippet() {
  awk -v title="## $2" -v begin="\`\`\`$1" \
    '/^## / {below = $0 == title} /^```$/ {if (inside) exit} inside; below && $0 == begin {inside = 1}' "$guides/${3:-testing.md}"
}

# variant FILE EXPRESSION: changes the copy of an example in this directory by a sed expression, which must have an effect.
variant() {
  sed -E "$2" "$examples/$1" >"$1"
  if cmp -s "$examples/$1" "$1"; then
    echo "$2 does not change $1" >&2
    return 1
  fi
}

# copied NAME EXTENSION LINE: what the console's Copy as test gives, with a line in place of the one that the user must fill in.
# The tests in tools/pages check that the page still gives these files. Their writes do not wait for a killed broker.
copied() {
  awk -v line="$3" '/fill in exercise/ {$0 = line; filled = 1} 1; END {exit !filled}' "$root/tools/packages/copied/$1.$2.txt" |
    sed -e 's/"--brokers", "3"/&, "--set", "broker.session.timeout.ms=0"/' \
      -e 's/3, brokertest.Options{/&Properties: map[string]string{"broker.session.timeout.ms": "0"}, /'
}

# fails PATTERN COMMAND...: runs a test that must fail, for a reason that the extended regular expression finds in its output.
fails() {
  local pattern=$1
  shift
  if "$@" >"$scratch/failed.log" 2>&1; then
    echo "this passed, but must fail: $*" >&2
  elif grep -Eq -- "$pattern" "$scratch/failed.log"; then
    return 0
  else
    echo "this failed for another reason than $pattern: $*" >&2
  fi
  tail -50 "$scratch/failed.log" >&2
  return 1
}

# killed COMMAND...: runs a test that writes the process id of its broker into the file $PID_FILE and then waits. It kills the
# command and the process that started the broker, if that is another, and waits until the broker is gone.
killed() {
  export PID_FILE=$scratch/pid
  rm -f "$PID_FILE"
  "$@" >"$scratch/killed.log" 2>&1 &
  local runner=$! broker deadline
  until test -s "$PID_FILE"; do # on a busy machine, Maven takes minutes
    if gone "$runner"; then
      echo "the test ended before it had started its broker:" >&2
      tail -20 "$scratch/killed.log" >&2
      return 1
    fi
    sleep 0.05
  done
  broker=$(cat "$PID_FILE")
  kill -KILL "$(ps -o ppid= -p "$broker" | tr -d ' ')" "$runner" 2>/dev/null || true # the first may end the second
  wait "$runner" 2>/dev/null || true
  deadline=$((SECONDS + 300))
  until gone "$broker"; do
    if test $SECONDS -gt $deadline; then
      echo "broker $broker still runs five minutes after its test runner was killed" >&2
      kill -KILL "$broker"
      return 1
    fi
    sleep 0.05
  done
}
gone() { ! kill -0 "$1" 2>/dev/null; }

# mutual_tls DIRECTORY: writes the settings of a listener that requires certificates, and those of a client, to DIRECTORY/tls.
# As in many projects, the broker's own certificate is not valid for a client.
mutual_tls() (
  mkdir "$1/tls" && cd "$1/tls"
  for side in server client; do
    openssl req -x509 -newkey rsa:2048 -nodes -subj "/CN=$side" -keyout $side.key -out $side.crt \
      -addext subjectAltName=DNS:localhost,IP:127.0.0.1 -addext "extendedKeyUsage=${side}Auth" 2>openssl.log
    cat $side.key $side.crt >$side.pem
  done
  stores() { printf 'ssl.%s\n' {key,trust}store.type=PEM "keystore.location=$PWD/$1.pem" "truststore.location=$PWD/$2.crt"; }
  { stores client server; echo security.protocol=SSL; } >client.properties
  stores server client >server.properties
  printf '%s\n' {,advertised.}listeners=SSL://localhost:9093 listener.name.ssl.ssl.client.auth=required >>server.properties
)
export -f snippet variant copied fails killed gone mutual_tls

./build.sh "$@" >/dev/null
export BINARIES=${BINARIES:-$root/dist/packages/binaries}
test_package() (
  scratch=$(mktemp -d)
  export scratch DIST=$root/dist/packages/$1
  trap 'rm -rf "$scratch"' EXIT
  "$1/test.sh"
  test ! -e "projects/$1.sh" || "projects/$1.sh"
  echo "ok   $1"
)

finish_maven() {
  local status=$?
  wait "$maven" || status=1
  cat "$maven_log"
  rm "$maven_log"
  exit $status
}

# The tests mostly wait, so those of Maven, which take longest, run beside the others. Their output comes last.
if [[ " $* " == *" maven "* ]]; then
  maven_log=$(mktemp)
  test_package maven >"$maven_log" 2>&1 &
  maven=$!
  trap finish_maven EXIT
fi
for package; do
  test "$package" = maven || test_package "$package"
done
