"""Planning a topic queries only as many brokers for cordons as it must."""

from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.changes.broker_availability import read_cordoned
from ktui.adapters.cluster.model import LogDirUsage, Mode
from ktui.adapters.common.errors import NoResponseError

BROKERS = (1, 2, 3, 4, 5, 6)


@pytest.mark.parametrize(
    ("cordoned", "silent", "expected"),
    [({6}, set(), (1, 2, 3)), ({2, 6}, set(), BROKERS), ({6}, {1}, BROKERS)],
)
async def test_cordon_check_queries_all_brokers_only_if_a_chosen_broker_is_cordoned_or_unresponsive(
    cordoned: set[int], silent: set[int], expected: tuple[int, ...]
) -> None:
    queried = []

    async def on_broker(_: object, broker: int, **__: object) -> Any:
        queried.append(broker)
        if broker in silent:
            raise NoResponseError("timed out")
        directory = LogDirUsage("/data", None, 100, 50, is_cordoned=broker in cordoned)
        return SimpleNamespace(directories=(directory,))

    context: Any = SimpleNamespace(
        identity=SimpleNamespace(mode=Mode.KRAFT, brokers=dict.fromkeys(BROKERS)),
        admin=SimpleNamespace(client=SimpleNamespace(on_broker=on_broker)),
    )
    assert await read_cordoned(context, (1, 2, 3)) == cordoned.intersection(expected)
    assert tuple(queried) == expected
