"""A profile's cluster is recognized, and guarded, on connections that do not name the profile."""

import asyncio
import json
import os
import re
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import AsyncMock

import click
import pytest

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import recognize, with_masks, with_safeguards
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.client.tunnels.parse import parse_via
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError, GuardError, NoResponseError
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.common.state_directory import default_state_directory, write_private
from ktui.adapters.connectors.clusters import create_workers
from ktui.adapters.connectors.model import Connector
from ktui.adapters.live import diagnostics
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.actions.page_stack import Location
from ktui.tui.application import startup_preview
from ktui.tui.cli.connect_option import with_connect
from ktui.tui.cli.console import run_console
from ktui.tui.cli.doctor.command import _check_brokers
from ktui.tui.cli.guarded_clusters import for_health_check, with_known_profiles
from ktui.tui.cli.options import connection_options
from ktui.tui.cli.schemas.commands import schema
from ktui.tui.profiles.config import config_path
from ktui.tui.tty.charset import Charset
from tests.adapters.changes.examples import EXAMPLES
from tests.adapters.connectors.stub_worker import StubWorker
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import address_of
from tests.support.programs.commands import run_command
from tests.support.programs.emulator import Emulator
from tests.support.programs.terminal import ktui
from tests.tui.builders import NOW, small
from tests.tui.cli.changes.change_runner import executor_for
from tests.tui.harness import console

ID = 'expect_cluster_id = "cluster-a"\n'
OPTED_OUT = f"{ID}enforce_safeguards = false\n"
PRODUCTION = 'environment = "production"\n'
PROTECTED = 'protected_topics = ["ord*"]\n'
MASKED = "masks = { orders = true }\n"


@pytest.fixture(autouse=True)
def own_config(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    config_path().parent.mkdir(parents=True, exist_ok=True)


def target_with(*profiles: str, at: str = "127.0.0.1:1", **options) -> ConnectionConfig:
    """Write the profiles p0, p1 and so on, and return a target that is never connected."""
    addresses = 'bootstrap_servers = "b.invalid:1,127.0.0.1:1"\nzookeeper = "z.invalid/a"'
    config_path().write_text(
        "".join(f"[profiles.p{n}]\n{addresses}\n{text}\n" for n, text in enumerate(profiles))
    )
    return with_known_profiles(ConnectionConfig(parse_addresses(at, "-b"), **options))


@pytest.mark.parametrize(
    ("profile", "options", "cluster_id", "is_recognized"),
    [
        (ID + PRODUCTION, {}, "cluster-a", True),
        (ID + PRODUCTION, {"at": "b.invalid:1"}, "other", False),
        (ID + PRODUCTION, {"at": "b.invalid:1"}, None, True),
        (ID, {}, "cluster-a", False),
        (PROTECTED, {"at": "B.invalid:1"}, "cluster-a", True),
        (PROTECTED, {"at": "b.invalid:2"}, "cluster-a", False),
        (PROTECTED, {}, "cluster-a", True),
        (PROTECTED, {"at": "localhost:1"}, "cluster-a", True),
        (PROTECTED + 'via = "ssh:bastion"', {}, "cluster-a", False),
        (OPTED_OUT + PRODUCTION, {}, "cluster-a", False),
        (PROTECTED, {"at": "127.0.0.1:2", "zookeeper": "z.invalid:2181/a"}, "cluster-a", True),
        (PROTECTED, {"at": "127.0.0.1:2", "zookeeper": "z.invalid:2181/b"}, "cluster-a", False),
        (ID + PRODUCTION, {"name": "p0"}, "cluster-a", False),
        (ID + PRODUCTION, {"name": "p1"}, "cluster-a", False),
        (ID + PRODUCTION, {"name": "p1", "at": "127.0.0.1:2"}, "cluster-a", True),
    ],
)
def test_cluster_is_recognized_by_its_id_or_else_its_address(profile, options, cluster_id, is_recognized):
    assert bool(recognize(target_with(profile, "", **options), cluster_id)) is is_recognized


@pytest.mark.slow
@pytest.mark.parametrize(
    ("profiles", "options", "guards"),
    [
        ([OPTED_OUT + PRODUCTION + PROTECTED], {}, []),
        ([ID + PRODUCTION, ID + PROTECTED], {}, [GuardName.LOCKED, GuardName.PROTECTED]),
        ([ID + PRODUCTION + PROTECTED], {"allows_writes": True}, [GuardName.PROTECTED]),
        ([ID + "read_only = true"], {}, [GuardName.READ_ONLY]),
        ([ID + "read_only = true"], {"allows_writes": True}, []),
        ([ID.replace("-a", "-b") + PRODUCTION, ID + MASKED], {}, []),
        ([ID + PRODUCTION, ""], {"name": "p1", "at": "127.0.0.1:2"}, [GuardName.LOCKED]),
        ([ID + "read_only = true", ID], {"name": "p1"}, []),
    ],
)
async def test_only_enforced_safeguards_refuse_a_change(profiles, options, guards, tmp_path):
    EXAMPLES["delete-topic"].prepare(kafka := SimulatedCluster())
    executor = executor_for(kafka, target_with(*profiles, **options), tmp_path)
    plan = await executor.plan(DeleteTopic("orders"))
    assert all(re.search(r"[Pp]rofile p\d.*connect with a profile", one.message) for one in plan.refusals)
    assert [refusal.guard for refusal in plan.refusals] == guards
    with pytest.raises(GuardError) if guards else nullcontext():
        await executor.apply(replace(plan, refusals=()), typed="orders")
    assert ("orders" in kafka.topics) is bool(guards)


@pytest.mark.slow
@pytest.mark.parametrize(("cluster", "expected"), [(ID, "p0"), (ID.replace("-a", "-b"), None)])
async def test_audit_log_names_the_recognized_profile(cluster, expected, tmp_path):
    EXAMPLES["delete-topic"].prepare(kafka := SimulatedCluster())
    executor = executor_for(kafka, target_with(cluster + PRODUCTION, allows_writes=True), tmp_path)
    await executor.apply(await executor.plan(DeleteTopic("orders")), typed="orders")
    lines = (tmp_path / "audit.jsonl").read_text().splitlines()
    assert [json.loads(line)["cluster"] for line in lines] == [expected] * 2


def advertise(target: ConnectionConfig, brokers: str, cluster_id: str = "cluster-a") -> None:
    target.advertised.add(cluster_id, target.bootstrap_servers[0], parse_addresses(brokers, "-b"))


JUMP = 'via = "ssh:jump"\n'


@pytest.mark.parametrize(
    ("profile", "at", "via", "advertised", "is_recognized"),
    [
        pytest.param("", "c.invalid:1", None, "B.invalid:1,c.invalid:1", True, id="another broker"),
        pytest.param("", "balancer.invalid:1", None, "b.invalid:1", True, id="load balancer"),
        pytest.param("", "c.invalid:1", None, "b.invalid:2,c.invalid:1", False, id="another port"),
        pytest.param("", "localhost:2", None, "localhost:1,127.0.0.1:2", True, id="local cluster"),
        pytest.param("", "localhost:2", None, "localhost:1", False, id="container with a mapped port"),
        pytest.param("", "localhost:2", "ssh:jump", "localhost:1,localhost:2", False, id="remote loopback"),
        pytest.param(JUMP, "c.invalid:1", "ssh:jump", "b.invalid:1", True, id="same tunnel"),
        pytest.param(JUMP, "c.invalid:1", "ssh:other", "b.invalid:1,c.invalid:1", False, id="another tunnel"),
        pytest.param(JUMP, "c.invalid:1", None, "b.invalid:1,c.invalid:1", True, id="inside the network"),
        pytest.param(JUMP, "localhost:2", None, "b.invalid:1", False, id="container with the same name"),
        pytest.param(ID.replace("-a", "-b"), "c.invalid:1", None, "b.invalid:1,c.invalid:1", False, id="known ID"),
    ],
)  # fmt: skip
def test_cluster_is_recognized_by_the_addresses_that_it_advertises(
    profile, at, via, advertised, is_recognized
):
    target = target_with(profile + PRODUCTION + MASKED, at=at, via=via and parse_via(via))
    advertise(target, advertised)
    guarded = with_safeguards(target, "cluster-a")
    assert (guarded.is_locked, bool(guarded.mask_rules)) == (is_recognized, is_recognized)
    assert not recognize(target, "other")


def test_named_profile_keeps_its_own_rules_whatever_the_cluster_advertises():
    target = target_with(PRODUCTION, "", name="p1")
    advertise(target, "b.invalid:1,127.0.0.1:1")
    assert not recognize(target, "cluster-a")


@pytest.mark.slow
async def test_first_connection_to_another_broker_is_guarded(tmp_path):
    config_path().write_text(
        f'[profiles.prod]\nbootstrap_servers = "{address_of(1)}"\n{PRODUCTION}{PROTECTED}'
    )
    target = with_known_profiles(ConnectionConfig((address_of(2),)))
    async with SimulatedCluster(topics={"orders": 1}).connected() as kafka:
        kafka.pool = verified_pool(target)
        plan = await executor_for(kafka, target, tmp_path).plan(DeleteTopic("orders"))
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.LOCKED, GuardName.PROTECTED]


@pytest.mark.slow
@pytest.mark.parametrize(("advertised", "is_guarded"), [("b.invalid:1", True), ("c.invalid:1", False)])
async def test_console_keeps_the_masks_until_a_broker_has_named_the_others(advertised, is_guarded):
    target = target_with(PRODUCTION + MASKED, at="c.invalid:1")
    async with console(target=target, mask_rules=target.mask_rules) as ui:
        await ui.publish(replace(small(), cluster_id="cluster-a"))  # ZooKeeper reports the ID first.
        assert ui.app.state.settings.mask_rules
        advertise(target, advertised)
        await ui.publish(replace(small(), cluster_id="cluster-a"))
        settings = ui.app.state.settings
        assert (settings.lock.is_locked, bool(settings.mask_rules)) == (is_guarded, is_guarded)


async def test_doctor_names_the_recognized_profile(monkeypatch):
    async def diagnose(*_):
        yield diagnostics.ClusterPermissionsCheck("cluster-a", 1, None, "timed out")

    monkeypatch.setattr("ktui.tui.cli.doctor.command.diagnose_cluster", diagnose)
    target = ConnectionConfig(target_with(ID + PRODUCTION).bootstrap_servers)
    lines = []
    await _check_brokers(target, lines.append, retry_zookeeper=False)
    assert any("p0" in line and "safeguards apply" in line for line in lines)


@pytest.mark.parametrize(
    ("profile", "cluster_id", "topics"),
    [
        (ID, "cluster-a", ["own", "orders"]),
        (ID, None, ["own", "orders"]),
        (ID, "other", ["own"]),
        (OPTED_OUT, "cluster-a", ["own"]),
    ],
)
def test_reader_gets_the_masks_of_the_cluster_beside_its_own(profile, cluster_id, topics):
    target = target_with(profile + MASKED, mask_rules=(MaskRule("own"),))
    target = with_masks(with_masks(target, "earlier"), cluster_id)
    assert [rule.topic for rule in target.mask_rules] == topics


def test_invalid_file_stops_changes_and_reads_but_only_masks_a_health_check():
    with pytest.raises(ConfigError, match=r"colour.*Fix the file"):
        target_with(PRODUCTION, "colour = 1")
    masks = Masks(for_health_check(ConnectionConfig()).mask_rules)
    assert all(masks.rules_for("any", part) for part in (RecordPart.KEY, RecordPart.VALUE))


def from_options(*words: str) -> ConnectionConfig:
    """Return the target that a command with these options gets."""
    command = click.command()(connection_options(lambda target: with_known_profiles(target)))
    return command.main(words, standalone_mode=False)


def is_guarded(cluster_id: str, at: str = "elsewhere.invalid:1") -> bool:
    return bool(recognize(from_options("-b", at), cluster_id))


@pytest.mark.slow
def test_profile_protects_every_cluster_that_it_has_led_to_until_it_expects_one():
    target_with(PRODUCTION)
    assert (is_guarded("a"), is_guarded("a", "127.0.0.1:1")) == (False, True)
    from_options("-p", "p0").remember_cluster("a")
    assert (is_guarded("a"), is_guarded("new", "127.0.0.1:1")) == (True, False)
    from_options("-p", "p0").remember_cluster("b")
    assert (is_guarded("a"), is_guarded("b")) == (True, True)
    target_with(PRODUCTION + 'expect_cluster_id = "b"')
    assert (is_guarded("a"), is_guarded("b")) == (False, True)
    from_options("-p", "p0").remember_cluster("b")
    target_with(PRODUCTION)
    assert (is_guarded("a"), is_guarded("b")) == (False, True)


@pytest.mark.parametrize(
    ("settings", "found", "is_protected"),
    [
        ('bootstrap_servers = "b.invalid:1"', ["a"], True),
        ('bootstrap_servers = "b.invalid:1"', ["a", "b"], False),
        ('bootstrap_servers = "b.invalid:2"', ["a"], False),
        ('bootstrap_servers = "b.invalid:1"\nvia = "ssh:bastion"', ["a"], False),
    ],
)
def test_new_or_renamed_profile_protects_the_cluster_that_another_found_at_its_address(
    settings, found, is_protected
):
    target_with("")
    for cluster_id in found:
        from_options("-p", "p0").remember_cluster(cluster_id)
    config_path().write_text(f"[profiles.renamed]\n{settings}\n{PRODUCTION}")
    assert is_guarded("a") is is_protected


@pytest.mark.parametrize(
    ("profile", "is_writable", "warning"),
    [
        (MASKED, False, 'Set expect_cluster_id = "cluster-a"'),
        (MASKED, True, None),
        (MASKED + ID, False, None),
        ("", False, None),
        ('schema_registry = "http://ann:secret@r.invalid"', True, "chmod 600"),
        ('kafka_connect = "http://ann:${UNSET_PASSWORD}@c.invalid"', True, "UNSET_PASSWORD is not set"),
    ],
)
async def test_doctor_warns_about_profile_settings_without_effect(
    profile, is_writable, warning, monkeypatch, tmp_path
):
    async def diagnose(*_):
        yield diagnostics.ClusterPermissionsCheck("cluster-a", 1, None, "timed out")

    monkeypatch.setattr("ktui.tui.cli.doctor.command.diagnose_cluster", diagnose)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path if is_writable else config_path()))
    target_with(profile)
    config_path().chmod(0o644)
    lines = []
    await _check_brokers(from_options("-p", "p0"), lines.append, retry_zookeeper=False)
    assert [warning in line for line in lines if "warning:" in line] == ([True] if warning else [])


def test_edited_address_is_protected_before_the_profile_connects_to_it():
    target_with(PRODUCTION)
    from_options("-p", "p0").remember_cluster("a")
    config_path().write_text(f'[profiles.p0]\nbootstrap_servers = "new.invalid:1"\n{PRODUCTION}')
    assert (is_guarded("a"), is_guarded("b", "new.invalid:1"), is_guarded("b")) == (True, True, False)


@pytest.mark.parametrize(
    ("text", "is_known"),
    [
        (
            '{"format": 1, "cluster_ids": ["a"], "addresses": ["127.0.0.1:1", "b.invalid:1", "z.invalid/a"]}',
            True,
        ),
        ('{"format": 1, "cluster_ids": [["a"]], "addresses": []}', False),
        ("{", False),
    ],
)
def test_format_1_is_read_and_a_damaged_file_leaves_the_address(text, is_known):
    target_with(PRODUCTION)
    write_private(default_state_directory() / "profiles" / "p0.json", text.encode())
    assert (is_guarded("a"), is_guarded("other", "127.0.0.1:1")) == (is_known, not is_known)


@pytest.mark.parametrize(
    ("words", "is_own"),
    [
        ((), True),
        (("-b", "localhost:1"), True),
        (("-b", "127.0.0.1:2"), False),
    ],
)
def test_profile_remembers_and_keeps_its_own_rules_only_at_its_own_address(words, is_own):
    target_with(ID + PRODUCTION, "allow_writes = true")
    target = from_options("-p", "p1", *words)
    assert (target.remember_cluster is not None) is is_own
    assert with_safeguards(target, "cluster-a").is_locked is not is_own
    assert not with_safeguards(from_options("-p", "p1", *words, "--allow-writes"), "cluster-a").is_locked


@pytest.mark.parametrize(
    ("url", "is_locked"), [("http://Registry.invalid/", True), ("http://other.invalid", False)]
)
def test_registry_of_a_profile_is_guarded_without_a_cluster_address(url, is_locked):
    target_with(PRODUCTION + 'schema_registry = "http://registry.invalid"')
    assert with_safeguards(with_known_profiles(ConnectionConfig(), url), None).is_locked is is_locked


@pytest.mark.parametrize(
    ("written", "typed", "is_locked"),
    [
        ("https://r.invalid:443", "https://r.invalid", True),
        ("http://r.invalid", "http://r.invalid:80", True),
        ("http://r.invalid", "https://r.invalid", True),
        ("https://r.invalid", "https://r.invalid:8081", False),
    ],
)
def test_registry_is_recognized_with_or_without_its_default_port(written, typed, is_locked):
    target_with(f'{PRODUCTION}schema_registry = "{written}"')
    assert with_safeguards(with_known_profiles(ConnectionConfig(), typed), None).is_locked is is_locked


@pytest.mark.parametrize(
    ("words", "others", "is_refused"),
    [
        ((), "", True),
        (("-b", "127.0.0.1:2"), "", True),
        (("-p", "dev"), "", True),
        (("-p", "admin"), "", False),
        (("-p", "shared"), "", False),
        ((), 'via = "ssh:bastion"', False),
    ],
)
def test_schema_change_has_the_safeguards_of_the_profile_of_its_registry(
    words, others, is_refused, monkeypatch
):
    registry = 'schema_registry = "http://127.0.0.1:3"'
    targets = []
    config_path().write_text(
        f'[profiles.prod]\nbootstrap_servers = "b.invalid:1"\n{ID}{PRODUCTION}{registry}\n{others}\n'
        '[profiles.admin]\nbootstrap_servers = "b.invalid:1"\n'
        '[profiles.dev]\nbootstrap_servers = "127.0.0.1:2"\nschema_registry = "http://127.0.0.1:4"\n'
        f'[profiles.shared]\nbootstrap_servers = "127.0.0.1:2"\n{registry}\n'
    )

    async def change_service(target, *_, **__):
        targets.append(target)
        return 0

    monkeypatch.setattr("ktui.tui.cli.schemas.commands.change_service", change_service)
    monkeypatch.setattr("ktui.tui.cli.schemas.commands.run_command", lambda run: asyncio.run(run()))
    schema.main(["delete", "a", "--schema-registry", "http://127.0.0.1:3", *words], standalone_mode=False)
    assert with_safeguards(targets[0], "other" if words else None).is_locked is is_refused


@pytest.mark.slow
def test_worker_of_a_profile_that_has_never_connected_has_its_safeguards_and_masks():
    def connector(*words: str):
        return run_command(ktui("connector", *words, "--kafka-connect", worker.url))

    with StubWorker() as worker:
        worker.put("sink", "RUNNING", "FAILED")
        unmasked = connector("describe", "sink", "--json").stdout
        target_with(f'{PRODUCTION}{MASKED}kafka_connect = "{worker.url}"', "")
        assert "locked by profile p0" in connector("pause", "sink").stderr
        assert "***" not in unmasked
        assert "***" in connector("describe", "sink", "--json").stdout
        assert connector("pause", "sink", "--allow-writes").returncode == 0


def test_worker_that_overrides_the_one_of_a_named_profile_has_the_masks_of_its_own_profile():
    config_path().write_text(
        f'[profiles.prod]\nbootstrap_servers = "b.invalid:1"\n{ID}{MASKED}kafka_connect = "http://127.0.0.1:3"\n'
        '[profiles.dev]\nbootstrap_servers = "127.0.0.1:2"\n'
    )
    target = with_connect(from_options("-p", "dev"), "http://127.0.0.1:3")
    assert [bool(with_masks(target, one).mask_rules) for one in ("cluster-a", "dev")] == [True, False]


@pytest.mark.parametrize(
    ("reported", "is_shown"),
    [("cluster-a", False), (None, False), (NoResponseError("down"), False), ("other", True)],
)
async def test_connector_trace_has_the_masks_of_the_cluster_of_its_worker(reported, is_shown, monkeypatch):
    failed = Connector("sink", "sink", "FAILED", "worker", trace="java.lang.NumberFormatException: 4111")
    target_with(ID + MASKED)
    (worker,) = create_workers(with_connect(ConnectionConfig(), "http://127.0.0.1:1"))
    monkeypatch.setattr(worker, "_fetch_all", lambda: (failed,))
    monkeypatch.setattr(worker, "cluster_id", AsyncMock(side_effect=[reported]))
    assert ("4111" in (await worker.connectors())[0].trace) is is_shown


@pytest.mark.slow
async def test_header_names_the_profile_and_its_lock():
    async with console(replace(small(), cluster_id="cluster-a"), target=target_with(ID + PRODUCTION)) as ui:
        header = ui.text.splitlines()[0]
        assert ("p0" in header, "prod" in header.lower(), "locked" in header) == (True, True, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("profile", "cluster_id"), [(OPTED_OUT, "cluster-a"), (ID, "cluster-a"), (ID, "other")]
)
async def test_startup_preview_has_the_same_header_as_the_console(profile, cluster_id, monkeypatch):
    target = target_with(profile + PRODUCTION)
    snapshot = replace(small(), cluster_id=cluster_id)
    screen = Emulator(120, 40)
    monkeypatch.setattr(startup_preview, "terminal_size", lambda: os.terminal_size((120, 40)))
    monkeypatch.setattr(startup_preview, "draw", lambda text: screen.feed(text.encode()))
    preview = startup_preview.create_startup_preview(
        target, "local", Charset.UNICODE, is_locked=False, has_topics=False
    )
    preview.take(ClusterState(snapshot, problems=ProblemDetector().check(snapshot, now=NOW)))
    async with console(snapshot, size=(120, 40), target=target) as ui:
        assert screen.lines[0].rstrip() == ui.lines[0]


@pytest.mark.slow
async def test_open_records_screen_follows_the_masks_of_the_cluster_that_responds():
    target = target_with(ID + MASKED)
    async with console(target=target, mask_rules=target.mask_rules, linked=Location("tail", "orders")) as ui:

        def is_masked() -> bool:
            return ui.app.pages.view.decoder.is_masked("orders", RecordPart.VALUE)

        assert is_masked()
        await ui.publish(replace(small(), cluster_id="other"))
        await ui.until(lambda: not is_masked())
        await ui.publish(replace(small(), cluster_id="cluster-a"))
        await ui.until(lambda: is_masked() and len(ui.app.pages.children) == 1)


def test_broken_file_gives_a_visitor_no_unmasked_console(monkeypatch):
    target = target_with(ID + MASKED)
    config_path().write_text("[")
    monkeypatch.setattr("ktui.tui.tty.terminal.is_served", lambda: True)
    monkeypatch.setattr("ktui.tui.tty.terminal.unsupported_terminal_reason", lambda: None)
    monkeypatch.setattr("ktui.tui.tty.terminal.prepare", pytest.fail)
    with pytest.raises(ConfigError):
        run_console(target)
