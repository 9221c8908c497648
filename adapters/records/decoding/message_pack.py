"""Converts MessagePack to JSON."""

import json
import math
from base64 import b64encode

import msgpack


def msgpack_to_json(data: bytes) -> str:
    """Return one MessagePack value as JSON. Raises ValueError if the data is anything else."""
    try:
        # Unpacking allocates the length that each nested array claims, so first check that the elements exist.
        validator = msgpack.Unpacker(max_buffer_size=len(data))
        validator.feed(data)
        validator.skip()
        content = _to_json(msgpack.unpackb(data, strict_map_key=False, use_list=False))
        return json.dumps(content, ensure_ascii=False, separators=(",", ":"))
    except ValueError, TypeError, OverflowError, RecursionError, msgpack.UnpackException:
        raise ValueError("not valid MessagePack") from None


def _to_json(value: object) -> object:
    """Replace the types that JSON lacks. Binary data becomes text if it is UTF-8, and base64 otherwise."""
    match value:
        case dict():
            return {field_name(name): _to_json(inner) for name, inner in value.items()}
        case msgpack.ExtType():
            # Masks hide a value of this shape whole, because it may contain any field.
            return {"@type": f"ext {value.code}", "value": b64encode(value.data).decode()}
        case msgpack.Timestamp():
            seconds = msgpack.Timestamp(value.seconds).to_datetime().replace(tzinfo=None).isoformat()
            return seconds + f".{value.nanoseconds:09d}".rstrip("0").rstrip(".") + "Z"
        case tuple():
            return [_to_json(inner) for inner in value]
        case bytes():
            try:
                return value.decode()
            except UnicodeDecodeError:
                return b64encode(value).decode()
        case float() if not math.isfinite(value):
            return json.dumps(value)
    return value


def field_name(key: object) -> str:
    """Return the JSON name of a map key."""
    name = _to_json(key)
    return name if isinstance(name, str) else json.dumps(name)
