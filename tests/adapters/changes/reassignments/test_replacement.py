"""Replacing a running reassignment. The KRaft outcomes were observed on Kafka 4.4."""

import pytest

from ktui.adapters.changes.reassignments.replacement import check_replacements
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.cluster.model import Mode

KEY = ("orders", 0)
RUNNING = {KEY: Reassignment(adding=(1,), removing=(3,), replicas=(2, 1, 3))}


@pytest.mark.parametrize(
    ("target", "outcome"),
    [
        ((2, 3), "never complete"),
        ((2,), "never complete"),
        ((3, 2, 1), "fewer replicas"),
        ((1, 2), "replaces"),
        ((3, 1), "replaces"),
    ],
)
def test_only_kraft_keeps_part_of_a_replaced_reassignment(target: tuple[int, ...], outcome: str) -> None:
    warnings, refusals = check_replacements({KEY: target}, {}, RUNNING, Mode.KRAFT)
    (kraft,) = (*warnings, *(refusal.message for refusal in refusals))
    assert outcome in kraft
    assert bool(refusals) == (outcome != "replaces") == kraft.endswith("ktui partition cancel orders:0")
    (zookeeper,), refusals = check_replacements({KEY: target}, {}, RUNNING, Mode.ZOOKEEPER)
    assert "replaces" in zookeeper
    assert not refusals
