"""Sample Schema Registry data."""

from uuid import UUID

GUID = UUID("89791762-2336-4186-9674-299b90a802e2")
PROTO = '\ufeff// Bestellung im Geschäft\nsyntax = "proto3";\nmessage Order { string shop = 1; }'
WRITTEN = {
    "AVRO": ({"type": "record", "name": "O", "fields": [{"name": "shop", "type": "string"}]}, b"\x04c2"),
    "JSON": ({"type": "object"}, b'{"shop":"c2"}'),
    "PROTOBUF": (PROTO, b"\x00\x0a\x02c2"),
}
KARAPACE_PROTOBUF = {
    "map": (
        'syntax = "proto3";\npackage shop;\n\nmessage M {\n  string id = 1;\n  map<string, string> tags = 2;\n}\n',
        "EgRzaG9wIjAKAU0SCgoCaWQYASABKAkSHwoEdGFncxgCIAEyE21hcDxzdHJpbmcsIHN0cmluZz5iBnByb3RvMw==",
    ),
    "optional": (
        'syntax = "proto3";\npackage shop;\n\nmessage M {\n  string id = 1;\n  optional int32 qty = 2;\n}\n',
        "EgRzaG9wIh8KAU0SCgoCaWQYASABKAkSDgoDcXR5GAIgASgFiAEBYgZwcm90bzM=",
    ),
    "proto2": (
        (
            'syntax = "proto2";\npackage shop;\n\nmessage M {\n  required string id = 1;\n'
            "  optional int32 qty = 2 [default = 5];\n  repeated int32 r = 3 [packed = true];\n}\n"
        ),
        "EgRzaG9wIioKAU0SCgoCaWQYASACKAkSDgoDcXR5GAIgASgFiAEBEgkKAXIYAyADKAViBnByb3RvMg==",
    ),
}
"""The text and the faulty descriptor that Karapace 6.2.4 returned for each schema."""
