#!/bin/bash
# Called by test.sh, in a virtualenv with the package: runs the examples of the project's README that need Python, and compares their output.
set -euo pipefail
: "${scratch:?}" "${root:?}"
testing='Test a service with a fault' choosing='Let the broker choose the faults' trying='Does your service lose or repeat work?'

readme() { snippet "$1" "$2" ../../README.md; }

# shows TITLE FILE: fails unless the file has each line of the output below that title, in which ... stands for any text.
# In lines about runs, the numbers may differ.
shows() {
  local lines line
  lines=$(readme text "$1" | sed -e 's/[][*.^$]/\\&/g' -e 's/\\\.\\\.\\\./.*/g' -e '/run/s/[0-9][0-9]* */[0-9]* */g' | grep .)
  while IFS= read -r line; do
    if ! grep -qx -- "$line" "$2"; then
      printf 'the README shows\n%s\nbut the output is\n%s\n' "$line" "$(cat "$2")" >&2
      return 1
    fi
  done <<<"$lines"
}

scratch=$scratch/shipping
cp -R "$root/examples/shipping" "$scratch"
cd "$scratch"
readme python "$testing" | diff - test_shipping.py
fails 'AssertionError' pytest
shows "$testing" "$scratch/failed.log"

before=$(readme diff "$testing" | sed -n 's/^-//p') after=$(readme diff "$testing" | sed -n 's/^+//p')
sed -i.old "s/^$before\$/$after/" shipping.py
pytest -q -W error

readme python "$choosing" >test_each_fault.py
fails 'AssertionError' pytest test_each_fault.py &
each_fault=$!

readme sh "$trying" | sh -e >verdict.txt
shows "$trying" verdict.txt

wait "$each_fault"
sed -E 's/^E +(AssertionError: )?(Round)/\2/; s/^E +(check)/  \1/' "$scratch/failed.log" >report.txt
shows "$choosing" report.txt
