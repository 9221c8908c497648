"""The working tree beside the last release, or beside the commit in `KTUI_TEST_RELEASE`, on the same clusters.

The release is only a witness. Where an independent truth exists, it decides.
"""

import os
import re
import time
from contextlib import chdir, closing
from itertools import islice
from random import Random
from typing import NamedTuple

import click
import pytest
from confluent_kafka import Producer

from ktui.adapters.sandbox.connect.sample_connectors import FAILING_SINK
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from ktui.tui.cli.root import command_line
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.integration.cluster_profiles import configured
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.compare.expected import LAST_RELEASE, unexpected
from tests.support.compare.pair import Pair
from tests.support.key_searches.topics import RUN, VALUE, generate
from tests.support.key_searches.wrappers import WRAPPERS, register_schemas
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.catalogue import ORDERS, Variant
from tests.support.production.commands import COMMANDS, cluster, resources, with_profile
from tests.support.production.workload import Workload
from tests.support.released_code import commit_or_skip
from tests.support.seeds import chosen_seed
from tests.tools.ktui_at import Commit
from tests.tui.cli.ktui_runner import ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended]
SEED = chosen_seed()
SEARCHES_PER_TOPIC = 4
ADDRESSES = {SandboxMode.KRAFT: [("-b",)], SandboxMode.ZOOKEEPER: [("-b",), ("-b", "-z"), ("-z",)]}
"""The addresses in the profile. Without `-z`, ktui discovers ZooKeeper, and without `-b` the brokers."""


class Situation(NamedTuple):
    mode: SandboxMode
    live_brokers: set[int]


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    chosen = os.environ.get("KTUI_TEST_RELEASE")
    release = Commit(chosen) if chosen else commit_or_skip(LAST_RELEASE)
    with closing(Pair(release, tmp_path_factory.mktemp("compare"))) as both:
        yield both


@pytest.fixture(
    scope="module",
    params=[
        pytest.param(Situation(mode, live), id=f"{mode}-{name}", marks=getattr(pytest.mark, mode.value))
        for mode in ADDRESSES
        for name, live in (("healthy", {1, 2}), ("broker-down", {1}))
    ],
)
def situation(request):
    """Each gets a new cluster, because pytest does not promise to run the healthy one first."""
    return request.param


@pytest.fixture(scope="module")
def prod(situation, tmp_path_factory):
    directory = tmp_path_factory.mktemp("situation")
    with cluster(directory / "prod", situation.mode, brokers=2, connect_workers=1) as sandbox:
        yield sandbox


@pytest.fixture(scope="module")
def envs(situation, prod):
    """Bring the cluster into the situation, and provide an environment for each set of addresses."""
    directory = prod.status().data_dir.parent
    with (
        Workload(prod, seconds=3_600, variant=Variant.IDLE) as workload,
        cluster(directory / "standby", brokers=1) as standby,
        resources(prod, standby, directory) as env,
        chdir(directory),
    ):
        # Otherwise `status` would exit 1 with or without the broker.
        done = ktui(*with_profile(["connector", "delete", FAILING_SINK, "--confirm", FAILING_SINK]), **env)
        assert done.returncode == 0, done.stderr
        if 2 not in situation.live_brokers:
            prod.inject_fault(FaultAction.STOP, "broker-2")
        observer = Librdkafka(prod.bootstrap_servers)
        live = situation.live_brokers
        wait_until(lambda: observer.brokers() == live, SERVER_PATIENCE_S, "the live brokers are listed")
        workload.wait_until_consumed()
        yield {
            addresses: with_addresses(addresses, prod, directory) for addresses in ADDRESSES[situation.mode]
        }


def with_addresses(addresses, prod, directory):
    """Copy the profiles with other addresses. The copy has its own state, so it learns nothing from the others."""
    lines = {
        "-b": f'bootstrap_servers = "{prod.bootstrap_servers}"\n',
        "-z": f'zookeeper = "{prod.zookeeper}"\n',
    }
    profiles = (directory / "ktui" / "config.toml").read_text()
    assert lines["-b"] in profiles
    (home := directory / f"home{''.join(addresses)}").mkdir()
    return configured(home, profiles.replace(lines["-b"], "".join(lines[each] for each in addresses)))


def with_json(words):
    """Add `--json` if the command has that option."""
    if words[:2] == ["partition", "elect"]:  # In 0.5.0, only unclean elections have JSON.
        return words
    command = command_line()
    for word in words:
        if isinstance(command, click.Group):
            command = command.get_command(click.Context(command), word)
    options = command.get_params(click.Context(command))
    return [*words, "--json"] if any("--json" in option.opts for option in options) else words


def test_mode_leaders_isrs_and_health_match_what_librdkafka_sees(situation, pair, prod, envs):
    """Two programs that cannot reach the cluster would agree about everything."""
    truth = Librdkafka(prod.bootstrap_servers).topic(ORDERS.name)
    for addresses, env in envs.items():
        _, new = pair.run(with_profile(["topic", "describe", ORDERS.name, "--json"]), env)
        rows = new.contract["stdout"][0]["topics"][0]["partitions"]
        assert {row["partition"]: (row["leader"], set(row["isr"])) for row in rows} == {
            index: (each.leader, each.isr) for index, each in truth.items()
        }, addresses
        assert {row["leader"] for row in rows} == situation.live_brokers
        _, status = pair.run(with_profile(["status", "--json"]), env)
        assert status.code == (0 if 2 in situation.live_brokers else 1), (addresses, status)
        assert status.contract["stdout"][0]["mode"] == situation.mode


def unexplained(command, pair, env, is_healthy):
    """Run a command with both programs, and describe the differences that `EXPECTED` does not list."""
    words = with_profile(with_json(command))
    if words[:2] == ["topic", "traffic"]:
        wait_until(lambda: time.time() % 60 < 50, 60, "both runs can end in the same one-minute step")
    old, new = pair.run(words, env)
    if "No such command" in old.stderr:  # It is newer than the release.
        assert new.code == 0, new.stderr
        return ""
    if re.search(r"No such option\W+--json", old.stderr):
        code_with_json = new.code
        words = with_profile(command)
        old, new = pair.run(words, env)
        assert new.code == code_with_json, new.stderr
    assert not re.search(r"--help\)|internal error", new.stderr), new.stderr
    found = unexpected(words, old, new, pair.old_version, is_healthy=is_healthy)
    return "\n".join([*map(str, found[:20]), old.stderr, new.stderr]) if found else ""


@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: " ".join(command[:2]))
def test_exit_code_and_json_differ_only_as_expected(command, situation, pair, envs):
    is_healthy = 2 in situation.live_brokers
    found = {
        " ".join(addresses): unexplained(command, pair, env, is_healthy) for addresses, env in envs.items()
    }
    assert not any(found.values()), "\n".join(f"With {name}:\n{text}" for name, text in found.items() if text)


@pytest.fixture(scope="module")
def searched(pair):
    with cluster(pair.directory / "searched", brokers=1) as sandbox:
        yield sandbox


@pytest.fixture(scope="module")
def registry():
    with StubRegistry() as stub:
        register_schemas(stub)
        yield stub


def write(topic, servers):
    Librdkafka(servers).create(topic.name)
    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True, "log_level": 0})
    for start in range(0, len(topic.records), RUN):
        for stored in topic.records[start : start + RUN]:
            producer.produce(topic.name, VALUE, stored.key, 0)
        assert not producer.flush(SERVER_PATIENCE_S)


def selection(result):
    """Return the offsets that a tail printed, and whether it claims to be complete."""
    records = result.contract["stdout"]
    summaries = result.contract["stderr"]
    return [record["offset"] for record in records], summaries[-1]["complete"] if summaries else None


@pytest.mark.parametrize("topic", list(islice(generate(SEED), len(WRAPPERS))), ids=lambda topic: topic.name)
def test_search_is_right_and_differs_only_where_the_release_was_wrong(topic, pair, searched, registry):
    write(topic, searched.bootstrap_servers)
    options = ["--from", "earliest", "--json", "-b", searched.bootstrap_servers]
    options += ["--schema-registry", registry.url] if topic.needs_registry else []
    for search in Random(topic.name).sample(topic.searches, SEARCHES_PER_TOPIC):
        words = ["tail", topic.name, search.option, search.text, *options]
        truth = (search.offsets, search.is_complete)
        old, new = pair.run(words, {})
        assert selection(new) == truth, f"{words}: the release selects {selection(old)}\n{new.stderr}"
        if selection(old) == truth:
            assert not unexpected(words, old, new, pair.old_version), words
        assert new.code == (0 if search.is_complete else 2), new.stderr
