"""Random .proto files."""

from dataclasses import dataclass, field
from random import Random

KEYS = "int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string".split()
SCALARS = [*KEYS, "float", "double", "bytes"]
WRAPPERS = "Double Float Int64 UInt64 Int32 UInt32 Bool String Bytes".split()
WELL_KNOWN = {
    "Timestamp": "timestamp",
    "Duration": "duration",
    "FieldMask": "field_mask",
    "Empty": "empty",
    "Any": "any",
    "Struct": "struct",
    "Value": "struct",
    "ListValue": "struct",
    **{f"{name}Value": "wrappers" for name in WRAPPERS},
}
DEFAULTS = {
    "bool": "true",
    "string": r'"a\"b\n"',
    "bytes": r'"\000\377z"',
    "float": "1.50",
    "double": "-inf",
    "int32": "-0x10",
    "uint64": "18446744073709551615",
}

RULES_PATH = "rules.proto"
RULES = """syntax = "proto2";
package rules;
import "google/protobuf/descriptor.proto";
message Range { optional double min = 1; optional sint64 max = 2; repeated string tags = 3; optional Range inner = 4; }
enum Level { LOW = 1; HIGH = 2; }
extend google.protobuf.FieldOptions { optional Range range = 50001; repeated Level levels = 50002; }
extend google.protobuf.MessageOptions { optional string owner = 50001; }
"""
CUSTOM_OPTIONS = [
    '(rules.range) = {tags: "b", max: -3, tags: "a"}',
    "(rules.range).inner.min = 0.250, (rules.range).inner.max = 7",
    "(rules.levels) = HIGH, (rules.levels) = LOW",
]


@dataclass
class Message:
    full_name: str
    nested: list[Message] = field(default_factory=list)
    has_enum: bool = False


class File:
    """A random file. Its fields can have any of its types, and those of the imported file."""

    def __init__(self, random: Random, package: str, proto3: bool, imported: File | None = None) -> None:
        self.random, self.package, self.proto3 = random, package, proto3
        self.path = package.replace(".", "/") + ".proto"
        self.imports = {imported.path} if imported else set()
        self.types: list[str] = list(imported.types) if imported else []
        self.count = 0
        # For each message, the indexes of Confluent's serializers: they count what is declared with "message".
        self.indexes: dict[str, list[int]] = {}
        messages = [self.plan(package, [i]) for i in range(random.randint(1, 3))]
        body = [self.message(one) for one in messages]
        if imported and not any(imported.package + "." in text for text in body):  # protoc would warn
            self.imports.remove(imported.path)
        imports = [f'import "{path}";' for path in sorted(self.imports)]
        self.text = "\n".join([f'syntax = "proto{3 if proto3 else 2}";', f"package {package};", *imports, *body])

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def next(self) -> int:
        self.count += 1
        return self.count

    def plan(self, scope: str, indexes: list[int]) -> Message:
        message = Message(f"{scope}.M{self.next()}", has_enum=self.chance(0.4))
        self.indexes[message.full_name] = indexes
        self.types.append(message.full_name)
        if message.has_enum:
            self.types.append(message.full_name + ".E")
        if len(indexes) < 3:
            count = self.random.choice([0, 0, 1, 2])
            message.nested = [self.plan(message.full_name, [*indexes, i]) for i in range(count)]
        return message

    def enum(self) -> str:
        numbers = [0, *self.random.sample([1, 2, 7, -1, 2**31 - 1, -(2**31)], self.random.randint(0, 3))]
        alias = ""
        if self.chance(0.1):
            alias = "option allow_alias = true; "
            numbers.append(numbers[-1])
        return "enum E { " + alias + " ".join(f"V{i} = {n};" for i, n in enumerate(numbers)) + " }"

    def type(self) -> str:
        if self.chance(0.5):
            return self.random.choice(SCALARS)
        if self.chance(0.6):
            name = self.random.choice(self.types)
            return self.random.choice([name, "." + name, name.removeprefix(self.package + ".")])
        name = self.random.choice(list(WELL_KNOWN))
        self.imports.add(f"google/protobuf/{WELL_KNOWN[name]}.proto")
        return "google.protobuf." + name

    def field(self, label: str, kind: str, number: int) -> str:
        options = []
        if self.chance(0.1):
            options.append(f'json_name = "key {number}"')
        if label == "repeated" and kind in SCALARS and kind not in ("string", "bytes") and self.chance(0.5):
            options.append("packed = " + self.random.choice(["true", "false"]))
        if label == "optional" and not self.proto3 and kind in DEFAULTS and self.chance(0.5):
            options.append("default = " + DEFAULTS[kind])
        if self.chance(0.05):
            self.imports.add(RULES_PATH)
            options.append(self.random.choice(CUSTOM_OPTIONS))
        name = self.random.choice(["f", "some_field_", "someField"]) + str(self.next())
        return f"{label} {kind} {name} = {number}" + (f" [{', '.join(options)}];" if options else ";")

    def statement(self, numbers: list[int]) -> str:
        if self.chance(0.15):
            return self.field("", f"map<{self.random.choice(KEYS)}, {self.type()}>", numbers.pop())
        if self.chance(0.15):
            fields = [self.field("", self.type(), numbers.pop()) for _ in range(self.random.randint(1, 3))]
            return f"oneof o{self.next()} {{ {' '.join(fields)} }}"
        if not self.proto3 and self.chance(0.1):
            return self.field("required", self.random.choice(SCALARS), numbers.pop())
        label = self.random.choice(["" if self.proto3 else "optional", "optional", "repeated"])
        if not self.proto3 and self.chance(0.05):
            return f"{label} group G{self.next()} = {numbers.pop()} {{ {self.field('optional', self.type(), 1)} }}"
        return self.field(label, self.type(), numbers.pop())

    def message(self, message: Message) -> str:
        numbers = self.random.sample([*range(1, 30), 2047, 2048, 2**29 - 1], 25)
        body = [self.statement(numbers) for _ in range(self.random.randint(0, 7))]
        at = self.random.randint(0, len(body))
        body[at:at] = [self.message(one) for one in message.nested]
        if message.has_enum:
            body.insert(0, self.enum())
        if self.chance(0.05):
            self.imports.add(RULES_PATH)
            body.append('option (rules.owner) = "é";')
        if not self.proto3 and self.chance(0.2):
            extension = f"optional {self.type()} x{self.next()} = 100;"
            body.append(f"extensions 100 to 199; extend .{message.full_name} {{ {extension} }}")
        return "\n".join([f"message {message.full_name.rpartition('.')[2]} {{", *body, "}"])
