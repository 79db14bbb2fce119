# shellcheck shell=bash
# Sourced by maven.sh and pypi.sh: checks the output of the tests in examples/projects.

# undisturbed LOG CONSUMERS JOINED TROUBLE: fails unless that many lines of the log report a join, which is one for each consumer, and no
# line reports trouble. JOINED and TROUBLE are extended regular expressions.
undisturbed() {
  local joins
  joins=$(grep -Ec -- "$3" "$1") || true
  if test "$joins" != "$2"; then
    echo "$2 consumers have joined their groups $joins times" >&2
    return 1
  fi
  if grep -E -- "$4" "$1" >&2; then
    echo "a client was disturbed" >&2
    return 1
  fi
}

# spring_undisturbed LOG: checks the log of spring-billing for rebalances, for warnings and errors of Kafka's clients, for offsets that are
# out of range, and for oncelog's notes.
spring_undisturbed() {
  undisturbed "$1" 3 'Successfully joined group' ' (WARN|ERROR) .*\] (o|org)\.(a|apache)\.k[a-z]*\.|is out of range|oncelog: note'
}

# asyncio_undisturbed LOG: does the same for asyncio-warehouse. The first lost connection is that of its fault.
asyncio_undisturbed() {
  awk '/Got error produce response: KafkaConnectionError/ && !lost++ {next} {print}' "$1" >"$1.rest"
  undisturbed "$1.rest" 1 'Joined group' '^(WARNING|ERROR|CRITICAL) +aiokafka|is out of range'
}

# notices CHECK LOG LINE...: fails unless the check refuses an empty log, and the log with any one of the lines added.
notices() {
  local line
  : >changed.log
  fails 'joined their groups 0 times' "$1" changed.log
  for line in "${@:3}"; do
    { cat "$2"; echo "$line"; } >changed.log
    fails 'have joined|was disturbed' "$1" changed.log
  done
}

# blames_only PATTERN LOG: fails unless oncelog's explanation in the output of a failed test matches the pattern, and mentions no clear,
# no deletion and no loss. The explanation runs from its title to the next line of Maven, or the next section of pytest.
blames_only() {
  awk '/-+ oncelog -+/ {inside = 1; next} /^(\[[A-Z]+\]|---|===|___)/ {inside = 0} inside' "$2" >explanation.log
  if grep -Eq -- "$1" explanation.log && ! grep -Eiq 'clear|delet|lost record|records? (was|were) lost' explanation.log; then
    return 0
  fi
  echo "the explanation must have $1, and must not blame the clear:" >&2
  cat explanation.log >&2
  return 1
}

# blames_the_service PATTERN: applies blames_only to the output of the last call of fails, and shows that it would notice a deletion there.
blames_the_service() {
  cp "${scratch:?}/failed.log" faulty.log
  blames_only "$1" faulty.log
  awk '{print} /-+ oncelog -+/ {print "2 records were deleted before the group read them"}' faulty.log >changed.log
  fails 'must not blame the clear' blames_only "$1" changed.log
}
