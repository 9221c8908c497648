"""Sample Schema Registry data."""

from __future__ import annotations

from uuid import UUID

GUID = UUID("89791762-2336-4186-9674-299b90a802e2")
PROTO = '\ufeff// Bestellung im Geschäft\nsyntax = "proto3";\nmessage Order { string shop = 1; }'
WRITTEN = {
    "AVRO": ({"type": "record", "name": "O", "fields": [{"name": "shop", "type": "string"}]}, b"\x04c2"),
    "JSON": ({"type": "object"}, b'{"shop":"c2"}'),
    "PROTOBUF": (PROTO, b"\x00\x0a\x02c2"),
}
