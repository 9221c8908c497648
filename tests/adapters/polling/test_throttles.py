from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.cluster.model import THROTTLE
from ktui.adapters.common.errors import AuthorizationError, NoResponseError, RequestError
from ktui.adapters.polling import throttles
from ktui.adapters.polling.log_coverage import LogState
from ktui.adapters.polling.mode_and_log_dirs import ReassignmentsPoller
from ktui.adapters.polling.poller import PollState
from ktui.adapters.polling.throttles import LEFTOVER_THROTTLE_MESSAGE, THROTTLE_CONFIGS, ThrottlesPoller
from tests.adapters.polling.poll_states import EmittedEvents, state
from tests.tui.builders import kraft, topic

LEADER_RATE, FOLLOWER_RATE = THROTTLE_CONFIGS
Cluster = tuple[dict[int, str | None], dict[str, str], PollState, EmittedEvents, ThrottlesPoller]


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Cluster:
    """Stub follower throttle rates and throttled replicas, with no reassignment running."""
    rates: dict[int, str | None] = {2: "20000000", 3: None}
    lists = {"orders": "", "audit": "*"}

    async def of_brokers(_: object, broker: int, **__: object) -> dict[str, ConfigValue]:
        if broker not in rates:
            raise AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED")
        value = rates[broker]
        if value == "":
            raise NoResponseError("busy")
        if value is None:
            return {LEADER_RATE: ConfigValue(LEADER_RATE, str(2**63 - 1), ConfigSource.DEFAULT, False, False)}
        return {FOLLOWER_RATE: ConfigValue(FOLLOWER_RATE, value, ConfigSource.BROKER, False, False)}

    async def of_topics(
        _: object, names: Sequence[str], keys: Sequence[str]
    ) -> dict[str, dict[str, ConfigValue] | RequestError]:
        assert list(keys) == [THROTTLE_CONFIGS[FOLLOWER_RATE]]
        return {
            name: {key: ConfigValue(key, lists[name], ConfigSource.TOPIC, False, False) for key in keys}
            for name in names
        }

    monkeypatch.setattr(throttles, "describe_broker_configs", of_brokers)
    monkeypatch.setattr(throttles, "describe_topic_configs", of_topics)
    shared, events = state()
    shared.is_moving = False
    moving = ReassignmentsPoller(shared)
    moving.first_round.set()
    return rates, lists, shared, events, ThrottlesPoller(shared, [moving], lambda: lists)


async def test_replication_throttle_is_reported_as_left_over_once_no_reassignment_is_running(
    cluster: Cluster,
) -> None:
    rates, _, shared, events, poller = cluster
    shared.is_moving = True
    await poller.poll()
    assert events.reasons(THROTTLE) == [], "it belongs to a move, as far as is known"
    shared.is_moving = False
    await poller.poll()
    assert (events.reasons(THROTTLE), shared.fault_locations(THROTTLE)) == (
        [LEFTOVER_THROTTLE_MESSAGE],
        ["broker 2"],
    )
    rates[2] = None
    await poller.poll()
    assert events.reasons(THROTTLE) == [LEFTOVER_THROTTLE_MESSAGE, None]


def test_running_reassignments_are_detected_from_the_metadata_log_without_polling() -> None:
    """Reassignments are not polled in that case."""
    shared, _ = state(live_log=True)
    shared.log.set_state(LogState.LIVE)
    still = topic("orders")
    for topics, is_moving in ((still, False), (replace(still, moving=(0,)), True)):
        ReassignmentsPoller(shared, lambda of=topics: kraft([of])).on_covered()
        assert shared.is_moving is is_moving


async def test_reassignments_are_assumed_to_be_running_if_they_cannot_be_listed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def no_response(_: object) -> None:
        raise NoResponseError("busy")

    monkeypatch.setattr(ReassignmentsPoller, "_link_to_controller", no_response)
    shared, _ = state()
    shared.is_moving = False
    with pytest.raises(NoResponseError):
        await ReassignmentsPoller(shared).poll()
    assert shared.is_moving


async def test_replication_throttles_are_polled_again_sooner_if_a_broker_does_not_respond(
    cluster: Cluster,
) -> None:
    rates, _, shared, events, poller = cluster
    await poller.poll()
    usual_s = poller.period_s()
    rates[2] = ""
    await poller.poll()
    assert (events.reasons(THROTTLE), shared.fault_locations(THROTTLE)) == (
        [LEFTOVER_THROTTLE_MESSAGE],
        ["broker 2"],
    )
    soon_s = poller.period_s()
    assert soon_s < usual_s
    for _ in range(9):
        await poller.poll()
    assert poller.period_s() == usual_s, "it never answers, and the others are asked each time"
    rates[2] = None
    await poller.poll()
    rates[2] = ""
    await poller.poll()
    assert poller.period_s() == soon_s


async def test_a_throttle_rate_without_throttled_replicas_is_not_reported(cluster: Cluster) -> None:
    _, lists, _, events, poller = cluster
    lists["audit"] = ""
    await poller.poll()
    assert events.reasons(THROTTLE) == []
