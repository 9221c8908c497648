"""The native byte search never misses a match."""

import random

import pytest

from ktui.adapters.records.filters import needles
from ktui.adapters.records.filters.needles import find_last, is_surely_absent
from tests.support.sweeps import sweep


@pytest.mark.slow
@pytest.mark.extended(unless=["bytes"])
@pytest.mark.parametrize("kind", [bytes, bytearray])
def test_native_reverse_byte_search_gives_the_same_result_as_python_rfind(kind: type[bytes]) -> None:
    chance = random.Random(7)
    for _ in sweep(range(200), one_in=5):
        data = kind(chance.choices(b"ab\0", k=chance.randint(20_000, 40_000)))
        needle = bytes(chance.choices(b"ab\0", k=chance.randint(1, 16)))
        start = chance.randint(0, 20_000)
        end = chance.randint(start, len(data))
        assert find_last(data, needle, start, end) == data.rfind(needle, start, end)


def test_bytearray_can_still_be_resized_after_a_native_byte_search() -> None:
    data = bytearray(100_000)
    is_surely_absent(data, b"needle", 0, len(data))
    del data[50_000:]
    assert len(data) == 50_000


@pytest.mark.parametrize("libc_version", [None, "", "glibc 2.17", "other 9.9", ValueError(), OSError()])
def test_native_byte_search_is_disabled_if_glibc_is_old_or_missing(
    libc_version: str | Exception | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    def confstr(name: str) -> str | None:
        if isinstance(libc_version, Exception):
            raise libc_version
        return libc_version

    needles._load_glibc.cache_clear()
    monkeypatch.setattr(needles.os, "confstr", confstr)
    assert not is_surely_absent(bytes(100_000), b"needle", 0, 100_000)
    monkeypatch.undo()
    needles._load_glibc.cache_clear()
