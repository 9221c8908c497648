"""What the target's console, metrics and commands report about a real MirrorMaker."""

import json
from pathlib import Path

import pytest
from confluent_kafka import Producer

from ktui.adapters.groups.log_offsets import merge_ranges
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.mirror import incoming, poller
from ktui.adapters.watch.metrics.exporter import _build_page
from tests.support.clients.independent import wait_until
from tests.support.clusters.mirror_maker import mirror_maker, one_broker, try_commit
from tests.support.live import Live, target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]


@pytest.fixture
def clusters(tmp_path_factory):
    """A source whose group has consumed 550 of 1,000 old orders, and an empty target."""
    with one_broker(tmp_path_factory) as source, one_broker(tmp_path_factory) as standby:
        source.client.create("orders")
        producer = Producer({"bootstrap.servers": source.cluster.bootstrap_servers})
        for _ in range(1_000):
            producer.produce("orders", b"x", partition=0)
        assert producer.flush(SERVER_PATIENCE_S) == 0
        wait_until(lambda: try_commit(source, "billing", "orders", 550), SERVER_PATIENCE_S, "billing commits")
        yield source, standby


def running_metric(live: Live) -> list[str]:
    page = _build_page(live.feed.cluster_state, merge_ranges(()), 0, set())
    samples = (samples for family, samples in page.items() if family.name == "ktui_mirror_running")
    return [text.decode().strip() for each in samples for _, text in each]


def problem_keys(live: Live) -> list[str]:
    return [problem.key for problem in live.feed.cluster_state.problems.counted_problems]


def is_standby(live: Live) -> bool:
    detail = live.feed.cluster_state.groups.details.get("billing")
    return detail is not None and detail.standby_of == "a"


def test_killed_mirror_maker_is_reported_as_stopped_on_the_target_cluster(
    clusters, tmp_path: Path, monkeypatch
):
    monkeypatch.setattr(poller, "PERIOD_S", 1.0)
    monkeypatch.setattr(incoming, "STOPPED_AFTER_S", 15.0)
    source, standby = clusters
    with Live(target(standby.cluster.bootstrap_servers)) as live:
        live.feed.set_group_interest(GroupInterest(has_list=True, groups=frozenset({"billing"})))
        with mirror_maker(source, standby, tmp_path, "orders"):
            running = ['ktui_mirror_running{source="a"} 1']
            live.wait(lambda _: running_metric(live) == running and is_standby(live), 3 * SERVER_PATIENCE_S)
            assert "mirror-stopped:a" not in problem_keys(live)
        live.wait(lambda _: "mirror-stopped:a" in problem_keys(live), SERVER_PATIENCE_S)
        assert running_metric(live) == ['ktui_mirror_running{source="a"} 0']
        assert is_standby(live)

    assert "mirror-stopped" not in standby.ktui("status", "--json").stdout
    for command in (("group", "describe", "billing"), ("group", "list", "--lag")):
        groups = json.loads(standby.ktui(*command, "--json").stdout)["groups"]
        assert [group["standby_of"] for group in groups if group["name"] == "billing"] == ["a"]
    why = json.loads(standby.ktui("group", "why", "billing", "--json").stdout)
    assert (why["standby_of"], why["causes"]) == ("a", [])
    assert try_commit(standby, "billing", "a.orders", 900)
    why = json.loads(standby.ktui("group", "why", "billing", "--json").stdout)
    assert why["standby_of"] is None
    tail = standby.ktui("tail", "a.checkpoints.internal", "--from", "earliest")
    assert '"upstreamOffset":550' in tail.stdout
