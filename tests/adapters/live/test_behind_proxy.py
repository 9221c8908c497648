"""Behind a proxy, a dead node closes connections or loses its name. Only its responses show that it is alive."""

import asyncio
import json
import time
import tomllib
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.api_versions import ping
from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, ConnectError, ConnectionLostError
from ktui.adapters.live.advice import with_advice
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords
from ktui.tui.cli.doctor.command import _check_brokers
from ktui.tui.cli.records.tail_runner import tail_topic
from ktui.tui.cli.status.command import _run_status
from ktui.tui.cli.topics.reading import TopicListOptions, list_topics
from ktui.tui.problems.lines import impact_lines, next_step_line
from ktui.tui.problems.outage import summarize_outage
from ktui.tui.text.times import TimeFormatter
from tests.adapters.live.proxied_cluster import CONTROLLER_PORT, Proxied, idle
from tests.support.network import distant_cluster
from tests.support.network.distant_cluster import HOST, Values
from tests.support.outages.incident import is_shown_up
from tests.support.virtual_time import seconds_until


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Proxied:
    return Proxied(monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("symptom", ["closes", "name", "tunnel"])
def test_broker_that_has_responded_is_not_responding_however_it_fails(cluster: Proxied, symptom: str) -> None:
    async def scenario() -> None:
        cluster.kill(2, symptom)
        assert await cluster.until(2, is_up=False) <= 2
        await asyncio.sleep(10)
        assert (cluster.shown(2), cluster.problems) == ("not-responding", {"broker-not-responding:2"})
        cluster.revive(2)
        assert await cluster.until(2, is_up=True) <= 3

    cluster.watch(scenario)


@pytest.mark.slow
@pytest.mark.parametrize("symptom", ["closes", "name"])
def test_broker_that_never_responded_is_unreachable_and_no_problem(cluster: Proxied, symptom: str) -> None:
    cluster.kill(2, symptom)

    async def scenario() -> None:
        await idle()
        assert not any(is_shown_up(state, 2) for state in cluster.states)
        assert (cluster.shown(2), cluster.problems) == ("unreachable", set())
        assert not cluster.header.startswith("OK") or "broker 2" in cluster.header
        cluster.revive(2)
        await cluster.until(2, is_up=True)

    cluster.watch(scenario)


@pytest.mark.slow
def test_status_of_a_healthy_cluster_with_an_unresolvable_broker_passes_and_names_it(
    cluster: Proxied, capfd: pytest.CaptureFixture[str]
) -> None:
    cluster.kill(2, "name")
    code, document = cluster.status(capfd)
    assert (code, [each["health"] for each in document["brokers"]]) == (0, ["up", "unreachable", "up"])
    assert (document["unjudged"], document["counts"]["offline"]) == ({"partitions": 1, "leaders": [2]}, 0)
    _, text = cluster.status(capfd, as_json=False)
    assert "2 of 3 up, 1 unreachable" in text
    assert "unjudged 1: led by broker 2" in text


@pytest.mark.slow
@pytest.mark.parametrize("cause", ["connection-limit", "resolver"])
def test_failure_of_new_connections_alone_blames_no_broker(cluster: Proxied, cause: str) -> None:
    async def scenario() -> None:
        pool = cluster.poll_state.pool
        if cause == "resolver":
            cluster.nameless.update(cluster.ids)
            cluster.disconnect(2)
        else:
            cluster.closing.add(2)
            pool.endpoint(Address(HOST, 2)).lane(Lane.READ).close()
            with pytest.raises(ConnectError):
                await pool.open(2, timeout_s=1)
        await idle()
        assert cluster.poll_state.probe_failures.keys() == {2}

    cluster.watch(scenario)
    assert all(is_shown_up(state, 2) for state in cluster.states)


@pytest.mark.slow
def test_response_on_an_open_connection_ends_a_silence_at_a_connection_limit(cluster: Proxied) -> None:
    async def scenario() -> None:
        await ping(cluster.poll_state.pool.link(2, Lane.TAIL, timeout_s=1))
        cluster.held.update((2, key) for key in ApiKey)
        await cluster.until(2, is_up=False)
        cluster.closing.add(2)
        cluster.held.clear()
        await idle()
        assert cluster.shown(2) == "up"

    cluster.watch(scenario)


@pytest.mark.slow
def test_kill_is_flagged_at_once_although_idle_timeouts_have_slowed_the_probes(cluster: Proxied) -> None:
    async def scenario() -> None:
        network = cluster.poll_state.pool.network
        address = Address(HOST, 2)
        for _ in range(20):
            network.report_failure(address, 10.0)
            await asyncio.sleep(1)
        cluster.probes.clear()
        cluster.disconnect(2)
        await asyncio.sleep(0.05)
        assert len(cluster.probes[2]) == 1

    cluster.watch(scenario)


@pytest.mark.slow
@pytest.mark.parametrize("was_reached", [True, False])
def test_outage_panel_does_not_say_that_writes_work_without_a_quorum_and_two_brokers(
    cluster: Proxied, was_reached: bool
) -> None:
    def kill() -> None:
        cluster.kill(2, "closes")
        cluster.kill(3, "name")
        cluster.lose_quorum()

    async def scenario() -> None:
        kill()
        await idle()

    if not was_reached:
        kill()
    cluster.watch(scenario)
    state = cluster.states[-1]
    summary = summarize_outage(state.snapshot, TimeFormatter(), state.problems.problems)
    if was_reached:
        assert summary.working[-1] == "0 of 4 partitions"
        assert "brokers 2 and 3" in summary.next[0]
        problems = state.problems.problems
        line = next_step_line(problems[0], state.snapshot, lambda _: None, 200, problems)
        assert "".join(run.text for run in line).endswith("check brokers 2 and 3")
    else:
        assert all(text.startswith("unknown; 4 ") and "brokers 2 and 3" in text for text in summary.working)


@pytest.mark.slow
def test_commands_call_no_partition_ok_or_online_without_a_quorum_and_two_brokers(
    cluster: Proxied, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster.kill(2, "closes")
    cluster.kill(3, "name")
    cluster.lose_quorum()
    code, document = cluster.status(capfd)
    assert (code, document["counts"]["offline"]) == (1, None)
    assert document["unjudged"] == {"partitions": 4, "leaders": [2, 3]}
    assert "unjudged 4: writes may be stalled by brokers 2 and 3" in cluster.status(capfd, as_json=False)[1]
    cluster.run(list_topics(cluster.target, TopicListOptions(as_json=True)), monkeypatch)
    assert {each["state"] for each in json.loads(capfd.readouterr().out)["topics"]} == {"not-responding"}


@pytest.mark.slow
@pytest.mark.parametrize("rejoins", [True, False], ids=["rejoin", "slow-disk"])
def test_unanswered_size_request_is_repeated_only_after_a_rejoin(cluster: Proxied, rejoins: bool) -> None:
    def requests() -> int:
        return sum((each.api, each.broker) == ("DescribeLogDirs", 2) for each in cluster.requests)

    async def scenario() -> None:
        cluster.held.add((2, ApiKey.DESCRIBE_LOG_DIRS))
        await seconds_until(lambda: brokers_with_stale_sizes(cluster.states[-1].snapshot) == {2})
        cluster.held.clear()  # The connection that has the request stays silent.
        before = requests()
        cluster.fenced.update([2] if rejoins else [])
        await asyncio.sleep(4)
        cluster.fenced.clear()
        await idle()
        assert (requests() > before) is rejoins
        assert brokers_with_stale_sizes(cluster.states[-1].snapshot) == (set() if rejoins else {2})

    cluster.watch(scenario)


@pytest.mark.slow
def test_rejoin_replaces_only_older_connections_and_never_resends_a_change(cluster: Proxied) -> None:
    async def scenario() -> None:
        pool = cluster.poll_state.pool

        async def connection_of(lane: Lane) -> object:
            await ping(pool.link(2, lane, timeout_s=1))
            return pool.endpoint(Address(HOST, 2)).lane(lane).connection

        old = await connection_of(Lane.FETCH)
        cluster.held.add((2, ApiKey.DELETE_TOPICS))
        link = pool.link(2, Lane.ADMIN, timeout_s=5)
        change = asyncio.create_task(link.request(ApiKey.DELETE_TOPICS, 1, b"", is_flexible=False))
        await asyncio.sleep(1)
        rejoined_at = time.monotonic()
        new = await connection_of(Lane.TAIL)
        pool.renew_connections(2, opened_before=rejoined_at)

        assert await connection_of(Lane.FETCH) is not old
        assert await connection_of(Lane.TAIL) is new
        with pytest.raises(ConnectionLostError):
            await change
        assert cluster.counts()["DeleteTopics"] == 1

    cluster.watch(scenario)


@pytest.mark.slow
def test_console_backs_off_from_a_fenced_broker_and_sees_it_return_at_once(cluster: Proxied) -> None:
    async def scenario() -> None:
        cluster.kill(2, "closes")
        cluster.fenced.add(2)
        cluster.out_of_sync.add(2)
        await asyncio.sleep(20)
        cluster.dials.clear()
        await asyncio.sleep(20)
        assert cluster.dials[2] <= 30  # A probe in each second would make 60.
        cluster.revive(2)
        await seconds_until(lambda: cluster.shown(2) == "fenced")
        cluster.fenced.clear()
        assert await cluster.until(2, is_up=True) <= 2

    cluster.watch(scenario)


def deny_foreign_partitions(cluster: Proxied) -> None:
    """Have each broker reject ListOffsets for the partitions that it does not lead."""
    list_offsets = distant_cluster._HANDLERS[ApiKey.LIST_OFFSETS]

    def respond(request: Any, broker: int) -> Values:
        response = list_offsets(request, broker)
        for topic in response["topics"]:
            for row in topic["partitions"]:
                if cluster.topics[topic["name"]][row["partition_index"]] != broker:
                    row["error_code"] = ErrorCode.NOT_LEADER_OR_FOLLOWER
        return response

    cluster._monkeypatch.setitem(distant_cluster._HANDLERS, ApiKey.LIST_OFFSETS, respond)


@pytest.mark.slow
def test_console_names_swapped_addresses_until_they_are_corrected(cluster: Proxied) -> None:
    deny_foreign_partitions(cluster)
    cluster.swap(2, 3)

    async def scenario() -> None:
        await idle()
        assert {each.reason for each in cluster.states[-1].problems.counted_problems} == {
            "broker 2's address leads to broker 3",
            "broker 3's address leads to broker 2",
        }
        state = cluster.states[-1]
        for problem in state.problems.counted_problems:
            ((impact,),) = impact_lines(problem, state.snapshot, TimeFormatter(), 80)
            assert f"broker {problem.subject.broker}'s partitions fail" in impact.text
        cluster.routes.clear()
        cluster.disconnect(2)
        cluster.disconnect(3)
        await idle()
        assert not cluster.states[-1].problems.counted_problems

    cluster.watch(scenario)


@pytest.mark.slow
def test_tail_names_a_swapped_address(
    cluster: Proxied, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    deny_foreign_partitions(cluster)
    cluster.swap(2, 3)
    spec = TailSpec("orders", LastRecords(5), follows=False)
    message = ""
    try:
        cluster.run(tail_topic(cluster.target, spec, as_json=False), monkeypatch)
    except AdapterError as error:
        message = str(error)
    assert "broker 2's address leads to broker 3" in message + capfd.readouterr().err


@pytest.mark.slow
def test_doctor_fails_for_each_swapped_address(cluster: Proxied) -> None:
    cluster.swap(2, 3)
    code, lines = cluster.doctor()
    assert (code, [line.rpartition("but ")[2] for line in lines if "leads to" in line]) == (
        2,
        ["broker 2's address leads to broker 3", "broker 3's address leads to broker 2"],
    )


@pytest.mark.slow
def test_doctor_prints_one_valid_profile_for_all_unreachable_brokers(cluster: Proxied) -> None:
    cluster.nameless = {2, 3}
    _, lines = cluster.doctor()
    (profile,) = tomllib.loads("\n".join(lines[lines.index("") :]))["profiles"].values()
    assert profile["bootstrap_servers"] == [f"{HOST}:{broker}" for broker in (1, 2, 3)]
    assert profile["addresses"].keys() == {f"{HOST}:2", f"{HOST}:3"}
    assert len(set(profile["addresses"].values())) == 2
    assert sum("kubectl exec" in line for line in lines) == 1


@pytest.mark.slow
def test_closed_forward_is_named_by_its_local_address(
    cluster: Proxied, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    target = replace(cluster.target, places={f"{HOST}:2": (HOST, 12)})
    cluster.dial_errors[12] = ConnectionRefusedError()
    lines: list[str] = []
    cluster.run(_check_brokers(target, lines.append, retry_zookeeper=False), monkeypatch)
    cluster.run(_run_status(target, as_json=False, limit=None, watch_s=None), monkeypatch)
    for text in ("\n".join(lines), capfd.readouterr().out):
        assert f"connection refused (mapped to {HOST}:12)" in text


def test_doctor_suspects_a_proxy_and_not_the_settings_that_other_brokers_accept(cluster: Proxied) -> None:
    cluster.kill(2, "closes")
    code, lines = cluster.doctor()
    text = "\n".join(lines)
    assert (code, "no live broker" in text) == (2, True)
    assert "security.protocol" not in text
    assert "not Kafka" not in text


def test_closed_bootstrap_connection_mentions_a_proxy_first(
    cluster: Proxied, capfd: pytest.CaptureFixture[str]
) -> None:
    cluster.kill(1, "closes")
    with pytest.raises(ConnectError) as raised:
        cluster.status(capfd)
    message = with_advice(raised.value)
    assert message.index("proxy") < message.index("TLS")


@pytest.mark.slow
def test_topic_list_contacts_no_controller_but_status_and_a_console_check_its_address(
    cluster: Proxied, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes = [{"node_id": 9, "listeners": [{"name": "CONTROLLER", "host": HOST, "port": CONTROLLER_PORT}]}]
    cluster.overrides = {(broker, ApiKey.DESCRIBE_QUORUM): {"nodes": nodes} for broker in cluster.ids}
    cluster.dial_errors.clear()
    cluster.cluster_ids[CONTROLLER_PORT] = "other"
    cluster.run(list_topics(cluster.target, TopicListOptions(as_json=True)), monkeypatch)
    assert json.loads(capfd.readouterr().out)["topics"]
    assert not cluster.dials[CONTROLLER_PORT]
    code, document = cluster.status(capfd)
    assert (code, [fault["what"] for fault in document["faults"]]) == (0, ["controller address"])
    cluster.dials.clear()
    cluster.watch(lambda: asyncio.sleep(0))
    assert cluster.dials[CONTROLLER_PORT]
