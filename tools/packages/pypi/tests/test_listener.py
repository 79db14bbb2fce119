"""Tests with a listener that requires certificates. test.sh creates the files in the directory tls."""

import socket
import ssl
import struct
import subprocess

import pytest

import oncelog
from oncelog import _problems

CONFIG = ("--config", "tls/server.properties")


def is_served(address, key_store=None):
    context = ssl.create_default_context(cafile="tls/server.crt")
    if key_store:
        context.load_cert_chain(key_store)
    host, port = address.split(":")
    with socket.create_connection((host, port), timeout=60) as connection:
        try:
            with context.wrap_socket(connection, server_hostname=host) as client:
                client.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))  # ApiVersions
                return bool(client.recv(4))
        except ssl.SSLError, ConnectionError:
            return False


def run(kafka, *command):
    connection = ["-b", kafka.bootstrap, "--command-config", "tls/client.properties"]
    subprocess.run([oncelog.BINARY, *command, *connection], input=b"one", check=True)


@pytest.mark.parametrize("flags", [(), ("--faults", "--brokers", "3")])
def test_only_a_client_with_a_certificate_is_served(flags):
    with oncelog.start(*CONFIG, *flags) as kafka:
        for address in kafka.bootstrap.split(","):
            assert is_served(address, "tls/client.pem")
            assert not is_served(address)
            assert not is_served(address, "tls/server.pem")
        kafka.send("orders", "a")
        run(kafka, "consume", "orders", "--group", "billing", "--offset", "start", "--count", "1")
        kafka.wait_for("billing", topic="orders")
        assert [record.value for record in kafka.records("orders")] == [b"a"]
        kafka.reset(fixture="shop.jsonl")
        assert [record.value for record in kafka.records("orders")] == [b"order 1", b"order 2"]


def test_a_fault_is_explained():
    with oncelog.start(*CONFIG, "--faults") as kafka:
        kafka.fault("lose-response api=Produce topic=receipts")
        run(kafka, "produce", "receipts", "--no-idempotence")
        assert len(kafka.records("receipts")) == 2
        assert "duplicate" in _problems.Source(kafka.bootstrap, kafka.console).problems()


def test_a_dropped_listener_causes_a_warning():
    both = "listeners=PLAINTEXT://localhost:9092,SSL://localhost:9093"
    with pytest.warns(RuntimeWarning, match="SSL://localhost:9093 is dropped"), oncelog.start("--set", both):
        pass
