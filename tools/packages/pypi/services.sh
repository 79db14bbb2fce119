#!/bin/bash
# Called by test.sh, in a virtualenv with the package: runs the examples in Python of docs/guides/service-tests.md, and those of the
# released manual, which start and kill their service themselves.
set -euo pipefail
: "${scratch:?}" "${examples:?}"
released=$(cd "$(dirname "$0")/tests/released" && pwd)
scratch=$scratch/services
mkdir "$scratch"
cd "$scratch"
cp "$examples"/{service,sink,test_poison}.py .

snippet python 'A service that writes a topic' service-tests.md | diff - "$examples/test_each_fault.py"
snippet python 'A service that writes a database' service-tests.md | diff - "$examples/test_sink.py"
snippet python 'Add a poison record' service-tests.md | diff - "$examples/test_poison.py"

quick='s/mark.oncelog\(/&"--set=oncelog.idle.quiet.ms=100", /'
variant test_each_fault.py "$quick"
pytest -q test_each_fault.py test_poison.py | tee passed.log
grep -qx 'oncelog: the service has passed 7 faults in 16 rounds' passed.log

# The order comes again after the crash, so its receipt is written twice.
variant test_poison.py "$quick; s/^.*not JSON.*/    $(snippet python 'Crash at one request' service-tests.md)/"
fails "assert \[b'1', b'1'\] == \[b'1'\]" pytest test_poison.py

if test -n "${ALL-}"; then
  variant test_sink.py "$quick"
  pytest -q test_sink.py
  variant sink.py '/^    with database:/ {N; h; d;}; $ G' # the row comes last
  fails "ONCELOG_FAULT='crash after commit orders'" pytest test_sink.py
  grep -Fq 'AssertionError: assert [0, 1, 2, 3] == [0, 1, 2, 3, 4]' failed.log
fi

examples=$released variant test_service.py 's/^QUIET_MS = .*/QUIET_MS = 100/'
pytest -q -W error -n 6 test_service.py
variant service.py 's/receipt-\{order\[.id.\]\}/receipt-{time.time()}/'
fails "assert \[b'1', b'2', b'2'\]" pytest test_service.py -k OffsetCommit
variant service.py 's/"enable.auto.commit": False/"auto.commit.interval.ms": 500/'
examples=$released variant test_service.py 's/^QUIET_MS = .*/QUIET_MS = 100/; s/timeout=7/timeout=2/'
fails "assert \[b'1', b'3'\]" pytest test_service.py -k 'crash and late'
