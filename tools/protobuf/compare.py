"""Compares oncelog's Protobuf code with protoc and Google's library for Python. Start it with run.sh.

The random files have four values each. They cover proto2 and proto3, several and nested messages, imports,
recursion, maps, oneofs, enums, groups, extensions, well-known types and custom options.

oncelog gets each random file as text, as the descriptor that protoc makes of it, and as its own normalized text.
- Google's library reads the bytes that oncelog makes of its JSON, and the JSON that oncelog makes of its bytes.
  Both must be the original value, and the bytes must begin with the indexes of the message.
- For the first two forms, oncelog's descriptor (format=serialized) must have the definitions and options of protoc's.
- All three must have the same normalized text.
"""

import argparse
import base64
import json
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from importlib import resources
from pathlib import Path
from random import Random
from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from google.protobuf.message import DecodeError
from grpc_tools import protoc
from schemas import RULES, RULES_PATH, File
from values import Values

VALUES_PER_SCHEMA = 4


def compile_all(texts: dict[str, str]) -> dict[str, Any]:
    """Returns protoc's descriptors by path, each after its imports."""
    with tempfile.TemporaryDirectory() as directory:
        for path, text in texts.items():
            Path(directory, path).parent.mkdir(exist_ok=True)
            Path(directory, path).write_text(text, encoding="utf-8")
        output = Path(directory, "descriptors")
        roots = [f"-I{directory}", f"-I{resources.files('grpc_tools') / '_proto'}"]
        if protoc.main(["protoc", *roots, "--include_imports", f"-o{output}", *texts]) != 0:
            sys.exit("protoc refuses a generated file")
        files = descriptor_pb2.FileDescriptorSet.FromString(output.read_bytes()).file
    for file in files:
        for message in all_messages(file.message_type):
            for field in [*message.field, *message.extension]:
                if not field.json_name.startswith("key "):  # generated code has only the names that are written
                    field.ClearField("json_name")
    return {file.name: file for file in files}


def all_messages(messages: Any) -> Iterator[Any]:
    """Yields messages, each after those that it contains."""
    for message in messages:
        yield from all_messages(message.nested_type)
        yield message


def header(indexes: list[int]) -> bytes:
    """Returns the message indexes of Confluent's wire format. Each is below 64, so its zigzag varint is one byte."""
    return b"\0" if indexes == [0] else bytes(2 * n for n in [len(indexes), *indexes])


def as_text(message: Any, pool: Any) -> str:
    """Returns a text that is the same for equal values, also with NaN, and with maps in an Any."""
    return json.dumps(json_format.MessageToDict(message, descriptor_pool=pool), sort_keys=True)


def definitions(descriptor: Any, pool: Any) -> str:
    """Returns what a descriptor defines, with its custom options, in an order that does not depend on the text."""
    with_options = message_factory.GetMessageClass(pool.FindMessageTypeByName(descriptor.DESCRIPTOR.full_name))
    file = with_options.FromString(descriptor.SerializeToString())
    for message in all_messages(file.message_type):
        for field in [*message.field, *message.extension]:
            if field.HasField("options") and not field.options.ListFields():
                field.ClearField("options")
        message.field.sort(key=lambda field: field.number)
        message.nested_type.sort(key=lambda nested: nested.name)
    file.ClearField("name")
    return as_text(file, pool)


class Comparison:
    def __init__(self, convert: str, descriptors: dict[str, Any]) -> None:
        self.process = subprocess.Popen([convert], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.descriptors = descriptors
        self.pool = descriptor_pool.DescriptorPool()
        for descriptor in descriptors.values():
            self.pool.Add(descriptor)
        self.counts: Counter[str] = Counter()

    def ask(self, request: dict[str, Any]) -> Any:
        assert self.process.stdin and self.process.stdout
        print(json.dumps(request), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def differences(self, value: Any, indexes: list[int], result: Any) -> list[str]:
        """Compares both of oncelog's conversions of a value with that value."""
        want, payload, prefix = as_text(value, self.pool), base64.b64decode(result["payload"]), header(indexes)
        if not payload.startswith(prefix):
            return [f"the bytes {payload.hex()} do not begin with {prefix.hex()}"]
        try:
            from_bytes = type(value).FromString(payload[len(prefix) :])
            # Python's JSON parser reads -0 as an integer, which has no sign.
            tree = json.loads(result["json"], parse_int=lambda digits: -0.0 if digits == "-0" else int(digits))
            from_json = json_format.ParseDict(tree, type(value)(), descriptor_pool=self.pool)
            got = {"bytes": as_text(from_bytes, self.pool), "JSON": as_text(from_json, self.pool)}
        except (DecodeError, json_format.Error) as error:
            return [f"Google's library cannot read {result}: {error}"]
        return [f"oncelog's {form} is {text}, want {want}" for form, text in got.items() if text != want]

    def check(self, file: File, references: dict[str, str], values: list[Any]) -> Iterator[str]:
        descriptor = self.descriptors[file.path]
        named = [{"name": path, "text": text} for path, text in references.items()]
        normalized = self.ask({"schema": file.text, "references": named})["normalized"]
        forms = [
            ("text", file.text, file.indexes),
            ("descriptor", base64.b64encode(descriptor.SerializeToString()).decode(), descriptor_indexes(descriptor)),
            ("normalized", normalized, file.indexes),
        ]
        for form, schema, indexes in forms:
            places = [indexes[value.DESCRIPTOR.full_name] for value in values]
            records = [self.record(value, place) for value, place in zip(values, places, strict=True)]
            response = self.ask({"schema": schema, "references": named, "records": records})
            if "error" in response:
                yield f"{form}: {response['error']}"
                continue
            for value, place, result in zip(values, places, response["records"], strict=True):
                self.counts["conversions in each direction"] += 1
                yield from self.differences(value, place, result)
                if form == "text":
                    yield from self.control(value, place, result)
            serialized = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(response["serialized"]))
            got, want = definitions(serialized, self.pool), definitions(descriptor, self.pool)
            if got != want and form != "normalized":
                yield f"{form}: oncelog's descriptor is {got}, want {want}"
            if response["normalized"] != normalized:
                yield f"{form}: the normalized text is {response['normalized']}, want {normalized}"

    def record(self, value: Any, indexes: list[int]) -> dict[str, str]:
        return {
            "message": value.DESCRIPTOR.full_name,
            "json": json_format.MessageToJson(value, descriptor_pool=self.pool),
            "payload": base64.b64encode(header(indexes) + value.SerializeToString()).decode(),
        }

    def control(self, value: Any, indexes: list[int], result: Any) -> Iterator[str]:
        """Checks the comparison itself: it must notice when a field is missing."""
        present = [field for field, _ in value.ListFields() if not field.is_extension]
        if present:
            self.counts["changed values that must differ"] += 1
            changed = type(value).FromString(value.SerializeToString())
            changed.ClearField(present[-1].name)
            if len(self.differences(changed, indexes, result)) != 2:
                yield f"the comparison does not notice that {present[-1].full_name} is missing"


def descriptor_indexes(descriptor: Any) -> dict[str, list[int]]:
    """Returns the indexes in a descriptor, in which the entries of maps count, and for oncelog no groups."""
    indexes = {}

    def add(messages: Any, groups: set[str], scope: str, outer: list[int]) -> None:
        for i, message in enumerate(one for one in messages if f".{scope}.{one.name}" not in groups):
            indexes[f"{scope}.{message.name}"] = [*outer, i]
            inner = {field.type_name for field in message.field if field.type == field.TYPE_GROUP}
            add(message.nested_type, inner, f"{scope}.{message.name}", [*outer, i])

    add(descriptor.message_type, set(), descriptor.package, [])
    return indexes


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("convert", help="the program with oncelog's side")
    parser.add_argument("--schemas", type=int, default=2000)
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    random = Random(args.seed)
    cases = []
    for i in range(args.schemas):
        proto3 = random.random() < 0.7
        imported = File(random, f"s{i}.common", proto3) if random.random() < 0.25 else None
        references = {RULES_PATH: RULES} | ({imported.path: imported.text} if imported else {})
        cases.append((File(random, f"s{i}.main", proto3, imported), references))
    texts = {path: text for file, references in cases for path, text in (references | {file.path: file.text}).items()}
    comparison = Comparison(args.convert, compile_all(texts))
    failed = 0
    for file, references in cases:
        types = [comparison.pool.FindMessageTypeByName(name) for name in file.indexes]
        values = [Values(random, types).make(random.choice(types)) for _ in range(VALUES_PER_SCHEMA)]
        if found := list(comparison.check(file, references, values)):
            failed += 1
            print(file.text, *found, sep="\n", end="\n\n")
    comparison.process.communicate()
    counts = ", ".join(f"{count} {what}" for what, count in comparison.counts.items())
    print(f"seed {args.seed}: {args.schemas} schemas, {counts}; {failed} schemas with differences")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
