"""Mutates encoded responses for fuzz tests."""

import random


def mutated(rng: random.Random, data: bytes) -> bytes:
    parts = bytearray(data)
    for _ in range(rng.choice((1, 1, 1, 2, 5))):
        parts = parts or bytearray(1)
        at = rng.randrange(len(parts))
        kind = rng.random()
        if kind < 0.5:
            parts[at] = rng.choice((0, 1, 2, 4, 0x7F, 0x80, 0xFF, rng.randrange(256)))
        elif kind < 0.65:
            del parts[at : at + rng.randint(1, 8)]
        elif kind < 0.8:
            parts[at:at] = rng.randbytes(rng.randint(1, 8))
        elif kind < 0.9:
            del parts[at:]
        else:
            other = rng.randrange(len(parts))
            parts[at : at + 4] = parts[other : other + 4]
    return bytes(parts)
