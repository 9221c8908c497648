"""Which clusters are polled, and what is kept when a console opens and closes."""

import asyncio
import os
import time
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.tunnels.login_gate import login_gate_for
from ktui.adapters.cluster.model import NO_BROKER, ReadFailure
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.live.feed import Feed
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.watch import day
from ktui.adapters.watch.state_store import WatchStateStore
from ktui.tui.clusters.known import KnownClusters
from ktui.tui.clusters.summary import ClusterHealth, ClusterSummary
from ktui.tui.clusters.watched import NOT_RESPONDING, _evaluate_health
from ktui.tui.profiles.connection import profile_connection_config
from tests.adapters.client.connections.authenticating_cluster import Cluster
from tests.adapters.client.connections.stub import running
from tests.support.clients.independent import wait_until
from tests.support.clusters.foreign import Foreign
from tests.support.network.non_kafka_servers import black_hole, closed_port
from tests.support.patience import PATIENCE_S
from tests.tui.builders import NOW, small
from tests.tui.clusters.known_clusters import (
    TYPED_PASSWORD,
    KnownClustersFactory,
    make_known_clusters,
    profile,
    wait_for_summary,
)
from tests.tui.scripted_feed import ScriptedFeed

__all__ = ["make_known_clusters"]


def feed_of(known: KnownClusters, name: str) -> Feed:
    wait_until(lambda: known.by_name[name].feed, PATIENCE_S, f"{name} is asked")
    feed = known.by_name[name].feed
    assert feed is not None
    return feed


@pytest.mark.slow
def test_hung_or_unreachable_clusters_do_not_block_the_rest_of_the_cluster_list(
    make_known_clusters: KnownClustersFactory, tmp_path: Path
) -> None:
    os.mkfifo(tmp_path / "never")
    waits = TYPED_PASSWORD.replace("prompt = true", f'command = ["cat", "{tmp_path}/never"]')
    with Foreign() as server, black_hole() as hung, black_hole() as untouched:
        known = make_known_clusters(
            profile("waits", untouched.address, waits),
            profile("hung", hung.address),
            profile("dead", closed_port()),
            profile("typed", untouched.address, TYPED_PASSWORD),
            profile("broken", untouched.address, 'command_config = "nowhere"'),
            profile("out", untouched.address, "all_clusters = false"),
            profile("well", server.address),
        )
        wait_for_summary(known, "well", lambda glance: glance.is_responding)
        assert (
            "refused"
            in wait_for_summary(known, "dead", lambda glance: glance.health is ClusterHealth.SILENT).reason
        )
        wait_for_summary(known, "typed", lambda glance: glance.health is ClusterHealth.NEEDS_LOGIN)
        assert (
            "nowhere"
            in wait_for_summary(
                known, "broken", lambda glance: glance.health is ClusterHealth.BAD_PROFILE
            ).reason
        )
        assert known.by_name["waits"].summary(time.time()).health is ClusterHealth.CONNECTING
        (tmp_path / "never").write_text("")
        assert (known.hidden_profiles, untouched.connected_at) == (["out"], [])


@pytest.mark.slow
def test_cluster_list_keeps_the_last_known_brokers_of_a_cluster_that_stops_responding(
    make_known_clusters: KnownClustersFactory,
) -> None:
    with Foreign() as server:
        known = make_known_clusters(profile("a", server.address))
        wait_for_summary(known, "a", lambda glance: glance.is_responding)
    known.by_name["a"].refresh(with_login=False)
    gone = wait_for_summary(
        known, "a", lambda glance: len(glance.day.periods) > 1 and glance.health is ClusterHealth.SILENT
    )
    assert (gone.is_responding, gone.worst, len(gone.state.snapshot.brokers)) == (False, None, 3)


def test_write_protection_is_restored_when_the_user_returns_to_the_cluster_list(
    make_known_clusters: KnownClustersFactory,
) -> None:
    with Foreign() as server:
        known = make_known_clusters(profile("prod", server.address, 'environment = "production"'))
        feed = feed_of(known, "prod")
        assert known.find_feed(feed.cluster.target) is feed
        assert known.find_feed(replace(feed.cluster.target, allows_writes=True)) is None
        cluster = known.lend(feed, "")
        feed.lock.unlock(600)
        cluster.take_back()
        assert (feed.lock.is_locked, cluster.feed) == (True, feed)


@pytest.mark.slow
def test_allow_writes_option_is_revoked_when_another_cluster_is_opened(
    make_known_clusters: KnownClustersFactory,
) -> None:
    with Foreign() as server:
        profiles = profile("prod", server.address, 'environment = "production"'), profile("b", server.address)
        known = make_known_clusters(*profiles)
        typed = Feed(replace(profile_connection_config(known.config.profile("prod")), allows_writes=True))
        known.lend(typed, "", has_options=True).take_back()
        assert known.by_name["prod"].summary(time.time()).guard == "changes UNLOCKED"
        assert not feed_of(known, "b").cluster.target.allows_writes
        known.lend(feed_of(known, "b"), "").take_back()
        assert feed_of(make_known_clusters(*profiles), "prod").lock.is_locked


def test_overriding_the_address_of_a_profile_adds_a_separate_row_to_the_cluster_list(
    make_known_clusters: KnownClustersFactory,
) -> None:
    with Foreign() as server, Foreign() as other:
        known = make_known_clusters(profile("a", server.address))
        elsewhere = replace(
            profile_connection_config(known.config.profile("a")), bootstrap_servers=(other.address,)
        )
        known.lend(Feed(elsewhere), "other:1").take_back()
        assert list(known.by_name) == ["a", "a at other:1"]


@pytest.mark.slow
def test_health_history_keeps_recording_an_outage_while_the_cluster_is_unreachable(
    make_known_clusters: KnownClustersFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.tui.clusters.watched.SAVE_INTERVAL_S", 0.01)
    known = make_known_clusters(profile("a", closed_port()))
    first = wait_for_summary(known, "a", lambda glance: bool(glance.day.periods)).day.periods[0]
    wait_for_summary(known, "a", lambda glance: glance.day.periods[0].until > first.until + 0.3)


def test_read_only_flag_applies_even_if_the_profile_allows_writes(
    make_known_clusters: KnownClustersFactory,
) -> None:
    known = make_known_clusters(profile("a", closed_port(), "allow_writes = true"), is_read_only=True)
    assert feed_of(known, "a").cluster.target.is_read_only


@pytest.mark.slow
def test_only_changed_profiles_reconnect_after_a_config_reload(
    make_known_clusters: KnownClustersFactory,
) -> None:
    plain = 'client."security.protocol" = "PLAINTEXT"\nalerts = { env = "HOOK" }'
    dead = closed_port()
    known = make_known_clusters(profile("same", dead, plain), profile("other", dead), profile("gone", dead))
    same = feed_of(known, "same")
    other = feed_of(known, "other")
    make_known_clusters(
        "# a comment\n", profile("same", dead, plain), profile("other", dead, "read_only = true")
    )
    assert sorted(known.by_name) == ["other", "same"]
    assert (feed_of(known, "same") is same, feed_of(known, "other") is other) == (True, False)


def test_cluster_list_loads_the_health_history_saved_by_the_watch_command(
    make_known_clusters: KnownClustersFactory,
) -> None:
    known = make_known_clusters(profile("a", closed_port(), TYPED_PASSWORD))
    memory = WatchStateStore("a")
    os.close(memory.claim())
    history = day.HealthHistory().with_observation(
        time.time(), day.HealthState.RED, "broker-missing:1", "broker 1 is missing"
    )
    memory.write(day.FILE, history.document())
    assert wait_for_summary(known, "a", lambda glance: glance.health is ClusterHealth.RED).watcher == history


@pytest.mark.slow
async def test_cluster_list_retries_rejected_credentials_only_when_the_user_asks(
    make_known_clusters: KnownClustersFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    brokers = Cluster("new", brokers=1)
    monkeypatch.setenv("PASSWORD", "old")
    async with running(*brokers.nodes):
        known = make_known_clusters(
            profile(
                "a", brokers.nodes[0].address, TYPED_PASSWORD.replace("prompt = true", 'env = "PASSWORD"')
            )
        )
        cluster = known.by_name["a"]
        for tries in (1, 2):
            glance = await asyncio.to_thread(
                wait_for_summary,
                known,
                "a",
                lambda one: one.failure_label == "authentication failed" and cluster.feed is None,
            )
            assert (glance.health, len(brokers.refused)) == (ClusterHealth.SILENT, tries)
            cluster.refresh(with_login=False)
            assert cluster.feed is None
            cluster.refresh(with_login=tries == 1)


@pytest.mark.slow
def test_refresh_resets_the_kafka_connect_login_backoff_only_for_the_refreshed_cluster(
    make_known_clusters: KnownClustersFactory,
) -> None:
    known = make_known_clusters(
        *(profile(name, closed_port(), f'kafka_connect = "http://{closed_port()}/{name}"') for name in "ab")
    )
    own, other = (login_gate_for(known.config.profile(name).connect[0]).tries for name in "ab")
    for tries in (own, other):
        tries.restore(3, float("inf"))
    wait_for_summary(known, "a", lambda glance: bool(glance.day.periods))
    known.by_name["a"].refresh(with_login=True)
    wait_until(lambda: own.wait_s == 0, PATIENCE_S, "its own login may be tried")
    assert other.wait_s == float("inf")


def test_cluster_opened_by_address_with_allow_writes_is_unlisted_after_switching_away(
    make_known_clusters: KnownClustersFactory,
) -> None:
    known = make_known_clusters(profile("a", closed_port(), 'environment = "production"'))
    elsewhere = parse_addresses(closed_port(), "brokers")
    typed = replace(
        profile_connection_config(known.config.profile("a")), bootstrap_servers=elsewhere, allows_writes=True
    )
    known.lend(Feed(typed), "other:1", has_options=True).take_back()
    known.lend(feed_of(known, "a"), "")
    assert list(known.by_name) == ["a"]


def test_recovered_cluster_is_shown_as_not_responding_until_its_new_state_arrives() -> None:
    poll = SimpleNamespace(last_error=lambda: None)
    feed = ScriptedFeed(cluster=SimpleNamespace(target=ConnectionConfig(), poll=poll))
    outage = replace(small(), faults=(ReadFailure(*NO_BROKER, "timed out", NOW, blocks=True),))
    summary = ClusterSummary(
        "a", ClusterHealth.SILENT, state=ClusterState(outage), failure_label=NOT_RESPONDING
    )

    assert _evaluate_health(summary, feed) == summary
    assert _evaluate_health(replace(summary, state=ClusterState(small())), feed).is_responding
