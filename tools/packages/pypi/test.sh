#!/bin/bash
# Called by ../test.sh: checks the source, installs the package into a fresh virtualenv as docs/guides/testing.md says, and tests it there.
set -euo pipefail
: "${scratch:?}" "${examples:?}" "${works:?}" "${pypi:?}" "${root:?}" # ../test.sh sets them
cd "$(dirname "$0")"
here=$PWD
export PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_QUIET=1
tools=$CACHE/python
"$tools/bin/pip" install -r requirements.txt
"$tools/bin/ruff" check --no-cache --config pyproject.toml . ../runners "$examples" "$root/examples/shipping"
"$tools/bin/ruff" format --no-cache --config pyproject.toml --check . ../runners "$examples" "$root/examples/shipping"
"$tools/bin/mypy" --cache-dir "$scratch/mypy" oncelog hatch_build.py "$root/examples/shipping/shipping.py"
"$tools/bin/python" -B -m pytest -q -p no:cacheprovider test_hatch_build.py test_reference.py

grep '==' requirements.txt >"$scratch/constraints"
export PIP_CONSTRAINT=$scratch/constraints
python3 -m venv "$scratch/clean"
# shellcheck source=/dev/null # the line above creates it
. "$scratch/clean/bin/activate"
mkdir "$scratch/empty"
cd "$scratch/empty"
wheel=(pip install --no-index --no-deps --force-reinstall --pre --find-links "$DIST" "$pypi")
# A page that names the published package gets our wheel.
snippet sh Python | grep -q '/tools/packages/pypi' || "${wheel[@]}"
cp "$examples/billing.py" "$examples/shop.jsonl" .
snippet python Python >test_billing.py
snippet sh Python | sed "s|~/oncelog|'$root'|" | sh -eux

# The installed package has its licenses, also if pip has built it. The check finds a missing file, and a single missing module.
check_licenses() {
  tar -cf "$scratch/installed.tar" -C "$scratch/installed" . && "$root/tools/release/licenses.sh" check "$scratch/installed.tar"
}
mkdir "$scratch/installed"
cp -R "$scratch"/clean/lib/python*/site-packages/{oncelog,"${pypi//-/_}"-*.dist-info} "$scratch/installed"
check_licenses
licenses=$(find "$scratch/installed" -name third-party-licenses.txt)
sed -i.old '\|^===== github.com/hashicorp/raft |d' "$licenses"
fails 'license of github.com/hashicorp/raft v[^,]*$' check_licenses
rm "$licenses"
fails 'license of Go, ' check_licenses

if test -n "${ALL-}"; then
  snippet sh 'With pip, from the source' ../../tools/release/install.md | sed "s|https://[^#]*|file://$root|" | PIP_FORCE_REINSTALL=1 sh -eux
  pytest -q test_billing.py
fi

"${wheel[@]}"
"$works"
pip install pytest-xdist confluent-kafka
"$here/readme.sh" & # these three wait most of the time
readme=$!
"$here/services.sh" &
services=$!
python "$here/reference.py" &
reference=$!
cp "$here"/tests/*.py "$examples/test_again.py" .
mutual_tls .
{ grep '^import' test_billing.py; snippet python Python faults.md; } >test_lost_response.py
{ snippet python Python switch.md; echo 'def test_has_an_address(bootstrap_servers): assert ":" in bootstrap_servers'; } >test_session.py
{ grep '^import' test_billing.py; snippet python 'Send input from the test'; } >test_input.py
for name in first_steps two_kills; do
  copied $name py '    from kafka import KafkaProducer; KafkaProducer(bootstrap_servers=kafka.bootstrap).send("orders", b"a").get()' \
    >test_copied_$name.py
done
pytest -q --disable-warnings -n 2 test_*.py
killed pytest waits.py
"$here/../runners/test.sh" pypi

snippet python 'See a race' strict.md >race.py
ONCELOG_STRICT=0 pytest -q race.py
ONCELOG_STRICT=1 fails UNKNOWN_TOPIC_OR_PART pytest race.py
grep -q 'Late metadata: rdkafka was told that the new topic orders is unknown' "$scratch/failed.log"
snippet python 'Repair it' strict.md >>race.py
ONCELOG_STRICT=1 pytest -q -W error race.py

differs="assert \[b'paid order"
variant billing.py 's/^    producer.send.*/&\n&/' # duplicates
fails "$differs" pytest test_billing.py
variant billing.py 's/^    (producer.send.*)/    if order.offset != 1:\n        \1/' # loses
fails "$differs" pytest test_billing.py
variant billing.py 's/enable_idempotence=True/enable_idempotence=False/'
pytest -q --disable-warnings test_billing.py
fails "$differs" pytest test_lost_response.py
grep -q 'receipts-0.*duplicate' "$scratch/failed.log"
cp "$examples/billing.py" .
sed -i.old 's/topic=receipts/topic=reciepts/' test_lost_response.py
fails 'never happened: no request matched' pytest test_lost_response.py
wait "$readme"
wait "$services"
wait "$reference"
