"""ktui's verdicts under seeded network partitions, in the manner of Jepsen.

`tests/support/partitions/combinations.py` chooses the faults, and `invariants.py` beside it judges the outputs.

Three brokers and three controllers or ZooKeeper servers run in a network namespace. Each combination cuts links
among them and ktui, and sometimes kills a node. An independent client queries every node and records the
acknowledged writes. Once Kafka has reacted, the test checks `status`, `topic describe`, `broker safe-to-stop`,
`topic backup`, `tail` and a running `watch` through each reachable broker. Half of the combinations add `-z` or
`--live-log`.
"""

import os
from collections.abc import Iterator
from typing import Final

import pytest

from tests.support.partitions.combinations import Combination
from tests.support.partitions.lab import MODES, Lab, running_lab
from tests.support.partitions.trial import TOPICS, Trial
from tests.support.seeds import chosen_seed

pytestmark = [pytest.mark.integration, pytest.mark.extended]

SEED: Final = chosen_seed()
COUNT: Final = int(os.environ.get("KTUI_TEST_COMBINATIONS", "30"))


@pytest.fixture(scope="module", params=MODES)
def lab(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    with running_lab(request.param, tmp_path_factory.mktemp("partitions"), quorum_size=3) as running:
        for topic, (assignment, min_isr) in TOPICS.items():
            running.create(topic, assignment, min_isr)
        running.observer.probed.extend(running.observer.placements)
        yield running


@pytest.mark.parametrize("combination", [Combination(SEED, number) for number in range(COUNT)], ids=str)
def test_invariants_hold_through_every_broker(
    lab: Lab, combination: Combination, request: pytest.FixtureRequest
) -> None:
    faults = combination.faults(lab.heal())
    reports = []
    with Trial(lab, uses_direct_source=combination.uses_direct_source) as trial:
        try:
            reports.append(trial.start_watchers())
            lab.inject(faults)
            reports.append(trial.check_under_faults())
            reports.append(trial.heal_and_check())
        except AssertionError as error:
            reports.append(f"=== Kafka did not settle, so ktui was not judged\n{error}")
    if any(reports):
        variables = f"KTUI_TEST_SEED={SEED} KTUI_TEST_COMBINATIONS={COUNT}"
        rerun = (
            f"{variables} python3 dev.py test-all {request.node.location[0]} -k {request.node.callspec.id}"
        )
        pytest.fail("\n\n".join([f"{faults}\nrerun: {rerun}", *filter(None, reports)]), pytrace=False)
