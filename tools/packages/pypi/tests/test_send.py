"""Tests of send in the installed package."""

import json
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from urllib.request import Request, urlopen

import pytest

import oncelog


def test_sends_each_form_of_record(kafka):
    kafka.send("orders", "ä", "", b"\xff", b"", None, {"item": "té"}, [1], 2**60)
    values = ["ä".encode(), b"", b"\xff", b"", None, '{"item":"té"}'.encode(), b"[1]", b"1152921504606846976"]
    assert [(record.key, record.value) for record in kafka.records("orders")] == [(None, value) for value in values]


@pytest.mark.oncelog("--brokers", "3", "--user", "anna:secret", "--topic", "orders:3")
def test_sends_to_a_cluster_with_logins(kafka):
    earlier = datetime.now(UTC).replace(microsecond=0) - timedelta(hours=1)
    kafka.send("orders", "a", key="k", headers={"z": "1", "a": None}, partition=2, timestamp=earlier)
    assert kafka.records("orders") == [oncelog.Record("orders", 2, 0, earlier, b"k", b"a", [("z", b"1"), ("a", None)])]


@pytest.mark.oncelog("--schema-registry")
def test_encodes_with_the_schemas_of_the_registry(kafka):
    for subject, schema in {"orders-key": '"string"', "orders-value": '"int"'}.items():
        url = f"{kafka.schema_registry}/subjects/{subject}/versions"
        urlopen(Request(url, json.dumps({"schema": schema}).encode(), {"Content-Type": "application/json"})).close()
    kafka.send("orders", 1, key=oncelog.JSON("k"))
    with pytest.raises(RuntimeError, match="no record was sent: line 2: value_json does not fit"):
        kafka.send("orders", 2, {"id": 3})
    assert [(r.key, r.value) for r in kafka.records("orders")] == [(b"\0\0\0\0\1\2k", b"\0\0\0\0\2\2")]


def test_a_decimal_keeps_its_digits(kafka):
    kafka.send("orders", Decimal("1.10"), {"sum": [Decimal("12345678901234567890.123456789")]}, key=Decimal("1E+3"))
    expected = [(b"1E+3", b"1.10"), (b"1E+3", b'{"sum":[12345678901234567890.123456789]}')]
    assert [(record.key, record.value) for record in kafka.records("orders")] == expected
    with pytest.raises(ValueError, match="NaN"):
        kafka.send("orders", Decimal("NaN"))
    with pytest.raises(TypeError, match="type set"):
        kafka.send("orders", {1})


def test_a_decimal_is_encoded_with_its_schema(tmp_path):
    schema = tmp_path / "price.avsc"
    schema.write_text('{"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}')
    with oncelog.start("--schema", f"prices-value={schema}") as kafka:
        kafka.send("prices", Decimal("12345678901234567890.10"))
        assert int.from_bytes(kafka.records("prices")[0].value[6:]) == 1234567890123456789010


def test_no_rule_hits_a_send(kafka):
    kafka.fault("drop times=all")
    kafka.send("orders", "a")
    with pytest.raises(AssertionError, match="never happened"):
        kafka.end_faults()


def test_a_key_needs_a_value(kafka):
    with pytest.raises(TypeError, match="None for a tombstone"):
        kafka.send("orders", key="k")
