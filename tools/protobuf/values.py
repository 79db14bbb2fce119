"""Random values for any message."""

import struct
from random import Random
from typing import Any

from google.protobuf import message_factory
from google.protobuf.descriptor import FieldDescriptor as Field

MAX_DEPTH = 3
RANGES = {
    Field.CPPTYPE_INT32: (-(2**31), 2**31 - 1),
    Field.CPPTYPE_INT64: (-(2**63), 2**63 - 1),
    Field.CPPTYPE_UINT32: (0, 2**32 - 1),
    Field.CPPTYPE_UINT64: (0, 2**64 - 1),
}


class Values:
    """Makes messages. An Any contains one of the given types."""

    def __init__(self, random: Random, types: list[Any]) -> None:
        self.random, self.types = random, types

    def make(self, descriptor: Any, depth: int = 0) -> Any:
        message = message_factory.GetMessageClass(descriptor)()
        self.fill(message, depth)
        return message

    def text(self) -> str:
        return "".join(self.random.choices('ab "\\/\n\0<é\u2028😀', k=self.random.randint(0, 5)))

    def scalar(self, field: Any) -> Any:
        choose = self.random.choice
        if field.cpp_type in RANGES:
            low, high = RANGES[field.cpp_type]
            return choose([0, 1, low, high, self.random.randint(low, high)])
        if field.cpp_type in (Field.CPPTYPE_FLOAT, Field.CPPTYPE_DOUBLE):
            layout = "f" if field.cpp_type == Field.CPPTYPE_FLOAT else "d"
            (arbitrary,) = struct.unpack(layout, self.random.randbytes(struct.calcsize(layout)))
            return choose([0.0, -0.0, 0.1, float("inf"), float("-inf"), float("nan"), arbitrary, arbitrary])
        if field.cpp_type == Field.CPPTYPE_BOOL:
            return choose([False, True])
        if field.enum_type:
            unknown = [] if field.enum_type.is_closed else [99]
            return choose([value.number for value in field.enum_type.values] + unknown)
        if field.type == Field.TYPE_BYTES:
            return self.random.randbytes(self.random.randint(0, 5))
        return self.text()

    def json(self, depth: int) -> Any:
        if depth < MAX_DEPTH and self.random.random() < 0.3:
            return self.random.choice([[self.json(depth + 1), None], {self.text(): self.json(depth + 1)}, [], {}])
        return self.random.choice([None, True, 1.5, -7, 1e300, self.text()])

    def fill_well_known(self, message: Any, depth: int) -> bool:
        """Fills a message whose JSON allows only some values, and reports whether it is one."""
        nanos = self.random.choice([0, 1000, 5_000_000, self.random.randrange(10**9)])
        match message.DESCRIPTOR.full_name.removeprefix("google.protobuf."):
            case "Timestamp":
                message.seconds, message.nanos = self.random.randint(-62135596800, 253402300799), nanos
            case "Duration":
                sign = self.random.choice([1, -1])
                message.seconds, message.nanos = sign * self.random.choice([0, 3, 315576000000]), sign * nanos
            case "FieldMask":
                message.paths.extend(self.random.sample(["a", "b_c", "d.e_f"], self.random.randint(0, 3)))
            case "Struct":
                message.update({self.text(): self.json(depth) for _ in range(self.random.randint(0, 2))})
            case "ListValue":
                message.extend(self.json(depth) for _ in range(self.random.randint(0, 2)))
            case "Value":
                holder = message.list_value
                holder.append(self.json(depth))
                message.ParseFromString(holder.values[0].SerializeToString())
            case "Any":
                message.Pack(self.make(self.random.choice(self.types), depth + 1))
            case _:
                return False
        return True

    def fill(self, message: Any, depth: int) -> None:
        message.SetInParent()
        if self.fill_well_known(message, depth):
            return
        descriptor = message.DESCRIPTOR
        for field in [*descriptor.fields, *descriptor.extensions]:
            too_deep = field.message_type and depth >= MAX_DEPTH
            if field.is_required or not too_deep and self.random.random() < 0.7:
                self.fill_field(message, field, depth + 1)

    def fill_field(self, message: Any, field: Any, depth: int) -> None:
        target = message.Extensions[field] if field.is_extension else getattr(message, field.name)
        if field.message_type and field.message_type.GetOptions().map_entry:
            key, value = field.message_type.fields
            for name in dict.fromkeys(self.scalar(key) for _ in range(self.random.randint(0, 3))):
                if value.message_type:
                    self.fill(target[name], depth)
                else:
                    target[name] = self.scalar(value)
        elif field.is_repeated:
            for _ in range(self.random.randint(0, 3)):
                if field.message_type:
                    self.fill(target.add(), depth)
                else:
                    target.append(self.scalar(field))
        elif field.message_type:
            self.fill(target, depth)
        elif field.is_extension:
            message.Extensions[field] = self.scalar(field)
        else:
            setattr(message, field.name, self.scalar(field))
