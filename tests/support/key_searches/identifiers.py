"""Families of identifiers: one that a user searches for, and its near misses."""

from random import Random
from uuid import UUID


def digits(chance: Random) -> list[str]:
    number = chance.randrange(1_000, 10 ** chance.randint(4, 7))
    return [str(number), f"{number}0", f"1{number}", str(number + 1), f"{number}3"]


def versions(chance: Random) -> list[str]:
    version = f"{chance.randint(1, 30)}.{chance.randint(1, 12)}"
    return [version, f"{version}0", f"{version}00", f"{version}.1", f"1{version}"]


def uuids(chance: Random) -> list[str]:
    bits = chance.getrandbits(128)
    return [str(UUID(int=bits ^ flipped, version=4)) for flipped in (0, 1, 1 << 127, 1 << 40)]


def texts(chance: Random) -> list[str]:
    stem = chance.choice(["order", "customer", "dev", "c", "zürich", "eu.west_device"])
    name = f"{stem}-{chance.randrange(10 ** chance.randint(1, 4))}"
    return [name, f"{name}-b", f"{name}0", f"re{name}", name.upper()]


FAMILIES = {each.__name__: each for each in (digits, versions, uuids, texts)}
