import pytest

from ktui.adapters.zookeeper import interned
from ktui.adapters.zookeeper.interned import Interned


def test_interning_cache_reuses_computed_values_and_stays_within_its_size_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(interned, "MAX_ENTRIES", 3)
    made: list[int] = []
    doubled = Interned[int, int](lambda number: made.append(number) or 2 * number)  # type: ignore[func-returns-value]
    assert [doubled[number] for number in (1, 1, 2)] == [2, 2, 4]
    assert made == [1, 2]
    for number in range(10):
        assert doubled[number] == 2 * number
        assert len(doubled) <= 3
