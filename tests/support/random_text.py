"""Generates arbitrary Unicode text, rich in the characters that terminals and inputs tend to lose."""

from random import Random

_TRICKY = [
    *"\0\t\x03\x04\x13\x1b\x7f\x85\xa0\u200c\u2028\u202e\u3000\ufeff\"'\\ ",
    "\x1b[A",
    "\x1b[201",
    "e\u0301",
]


def random_text(chance: Random, size: int) -> str:
    """Return one line of exactly `size` bytes in UTF-8."""
    data = bytearray()
    while len(data) < size:
        arbitrary = chr(chance.randrange(chance.choice([0x80, 0x3000, 0x110000])))
        data += (chance.choice(_TRICKY) if chance.random() < 0.3 else arbitrary).encode("utf-8", "ignore")
    # No terminal can paste the marker that ends a paste.
    text = data[:size].translate(None, b"\r\n").decode("utf-8", "ignore").replace("[201~", "[201-")
    return text + "x" * (size - len(text.encode()))
