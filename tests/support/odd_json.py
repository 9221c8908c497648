"""Seeded records whose JSON and headers are as odd as masks can meet."""

import base64
import json
import random

from ktui.adapters.records.record import Record, TimestampType

_NAMES = ("card", "Card", "c_ard", "id", "user", "user.card", "payload", "schema", "value", "@type", "é", "0")
_SCALARS = ('"s3cret"', '"Straße"', '"ab"', '""', '"a\\"b\\n"', '"\\u00e9\\ud83d\\ude00"', '"\\ud800"', '"\x7f\u2028"',
            '"{\\"card\\":\\"inner\\"}"', "4111", "-0", "1.50", "1E400", str(10**30), "true", "null",
            "NaN")  # fmt: skip
_NOT_JSON = (None, b"", b"card=1", b"\xff\xfe", b"\0\0\0\0\0\0\0\x07", b'"card"', b'{"card":1} x', b'{"card":"\xe9"}',
             b'\xef\xbb\xbf{"card":1}', b'{"card":1,"id":' + b"[" * 3_000 + b"]" * 3_000 + b"}")  # fmt: skip
_HEADER_NAMES = ("copy", "source", "traceparent", "kafka_dlt-exception-message", "__debezium.oldkey")
_HEADER_VALUES = (None, b"", b"checkout", b"x S3CRET y", b"ab", b"abc", b"s3%63ret", b"STRASSE", b"inner", b"1.50",
                  (4111).to_bytes(4), b"x" + base64.b64encode(b"a s3cret"), b'a\\"b\\n', b"\xff",
                  b"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")  # fmt: skip


def _document(chance: random.Random, depth: int) -> str:
    kind = chance.random()
    if depth and (depth > 2 or kind < 0.6):
        return chance.choice(_SCALARS[:2] if chance.random() < 0.3 else _SCALARS)
    comma = chance.choice((",", ",", ", ", ",\n"))
    values = [_document(chance, depth + 1) for _ in range(chance.randint(0, 3))]
    if kind > 0.9:
        return f"[{comma.join(values)}]"
    names = [json.dumps(chance.choice(_NAMES), ensure_ascii=chance.random() < 0.5) for _ in values]
    return "{" + comma.join(map(":".join, zip(names, values, strict=True))) + "}"


def odd_records(seed: int, count: int) -> list[Record]:
    """Return records of the topic `t`. Many have the field `card` somewhere, and some quote it in a header."""
    chance = random.Random(seed)

    def data() -> bytes | None:
        return chance.choice(_NOT_JSON) if chance.random() < 0.1 else _document(chance, 0).encode()

    def headers() -> tuple[tuple[str, bytes | None], ...]:
        names = chance.choices(_HEADER_NAMES, (5, 3, 2, 1, 1), k=chance.randint(0, 3))
        return tuple((name, chance.choice(_HEADER_VALUES)) for name in names)

    return [
        Record(
            "t",
            0,
            n,
            7 * n,
            TimestampType.CREATE,
            chance.choice((b"k1", b"s3cret", data())),
            data(),
            headers(),
        )
        for n in range(count)
    ]
