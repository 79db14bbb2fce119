#!/bin/bash
# Called by ../test.sh: runs the tests of examples/projects/asyncio-warehouse outside the checkout, with the correct service and with a
# faulty one.
set -euo pipefail
: "${scratch:?}" "${root:?}" "${pypi:?}" # ../test.sh sets them
cd "$(dirname "$0")"
. ./checks.sh
export examples=$root/examples/projects/asyncio-warehouse # for variant
export PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_QUIET=1

mkdir "$scratch/project"
cp -R "$examples"/{*.py,pytest.ini,requirements.txt,schemas} "$scratch/project"
cd "$scratch/project"
python3 -m venv .venv
.venv/bin/pip install -r requirements.txt
.venv/bin/pip install --no-index --no-deps --pre --find-links "$DIST" "$pypi"

.venv/bin/pytest -q -W error::RuntimeWarning --log-file=run.log --log-file-level=INFO # oncelog's notes are such warnings
asyncio_undisturbed run.log
notices asyncio_undisturbed run.log "INFO     aiokafka.consumer.group_coordinator Joined group 'warehouse' (generation 2)" \
  'INFO     aiokafka.consumer.fetcher Fetch offset 3 is out of range' 'ERROR    aiokafka.cluster Topic orders not found' \
  'WARNING  aiokafka.producer.sender Got error produce response: KafkaConnectionError'

variant warehouse.py 's/enable_idempotence=True/enable_idempotence=False/'
fails '^1 failed, 5 passed' .venv/bin/pytest -q
blames_the_service 'shipments-.*duplicate'
grep -q '^FAILED .*test_ships_once_if_a_response_is_lost' faulty.log
echo "ok   examples/projects/asyncio-warehouse"
