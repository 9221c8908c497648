"""A profile's cluster is recognized, and can be guarded, on connections that do not name the profile."""

from __future__ import annotations

import json
import os
from contextlib import nullcontext
from dataclasses import replace

import pytest

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import recognize
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError, GuardError
from ktui.adapters.live import diagnostics
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.actions.page_stack import Location
from ktui.tui.application import startup_preview
from ktui.tui.cli.cluster.doctor import _check_brokers
from ktui.tui.cli.console import run_console
from ktui.tui.cli.guarded_clusters import for_reading, with_known_profiles
from ktui.tui.profiles.config import config_path, read_config
from ktui.tui.tty.charset import Charset
from tests.adapters.changes.examples import EXAMPLES
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.support.programs.emulator import Emulator
from tests.tui.builders import NOW, small
from tests.tui.cli.changes.change_runner import executor_for
from tests.tui.harness import console

ID = 'expect_cluster_id = "cluster-a"\n'
ENFORCED = f"{ID}enforce_safeguards = true\n"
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
        (PROTECTED, {}, "cluster-a", False),
        (PROTECTED, {"zookeeper": "z.invalid:2181/a"}, "cluster-a", True),
        (PROTECTED, {"zookeeper": "z.invalid:2181/b"}, "cluster-a", False),
        (ID + PRODUCTION, {"name": "p0"}, "cluster-a", False),
        (ID + PRODUCTION, {"name": "p1"}, "cluster-a", False),
        (ID + PRODUCTION, {"name": "p1", "at": "127.0.0.1:2"}, "cluster-a", True),
    ],
)
def test_cluster_is_recognized_by_its_id_or_else_a_remote_address(
    profile, options, cluster_id, is_recognized
):
    assert bool(recognize(target_with(profile, "", **options), cluster_id)) is is_recognized


@pytest.mark.parametrize(
    ("profiles", "options", "guards"),
    [
        ([ID + PRODUCTION + PROTECTED], {}, []),
        ([ENFORCED + PRODUCTION, ENFORCED + PROTECTED], {}, [GuardName.LOCKED, GuardName.PROTECTED]),
        ([ENFORCED + PRODUCTION + PROTECTED], {"allows_writes": True}, [GuardName.PROTECTED]),
        ([ENFORCED + "read_only = true"], {}, [GuardName.READ_ONLY]),
        ([ENFORCED + "read_only = true"], {"allows_writes": True}, []),
        ([ENFORCED.replace("-a", "-b") + PRODUCTION, ID + MASKED], {}, []),
        ([ENFORCED + PRODUCTION, ""], {"name": "p1", "at": "127.0.0.1:2"}, []),
    ],
)
async def test_only_enforced_safeguards_refuse_a_change(profiles, options, guards, tmp_path):
    EXAMPLES["delete-topic"].prepare(admin := FakeAdmin())
    executor = executor_for(admin, target_with(*profiles, **options), tmp_path)
    plan = await executor.plan(DeleteTopic("orders"))
    assert plan.profile_notices
    assert [refusal.guard for refusal in plan.refusals] == guards
    with pytest.raises(GuardError) if guards else nullcontext():
        await executor.apply(replace(plan, refusals=()), typed="orders")
    assert ("orders" in admin.topics) is bool(guards)


@pytest.mark.parametrize(("cluster", "expected"), [(ID, "p0"), (ID.replace("-a", "-b"), None)])
async def test_audit_log_names_the_recognized_profile(cluster, expected, tmp_path):
    EXAMPLES["delete-topic"].prepare(admin := FakeAdmin())
    executor = executor_for(admin, target_with(cluster + PRODUCTION), tmp_path)
    await executor.apply(await executor.plan(DeleteTopic("orders")), typed="orders")
    lines = (tmp_path / "audit.jsonl").read_text().splitlines()
    assert [json.loads(line)["cluster"] for line in lines] == [expected] * 2


@pytest.mark.parametrize(("profile", "state"), [(ID, "not active"), (ENFORCED, "safeguards apply")])
async def test_doctor_names_the_recognized_profile(profile, state, monkeypatch):
    async def diagnose(*_):
        yield diagnostics.ClusterPermissionsCheck("cluster-a", 1, None, "timed out")

    monkeypatch.setattr(diagnostics, "diagnose_cluster", diagnose)
    target, lines = ConnectionConfig(target_with(profile + PRODUCTION).bootstrap_servers), []
    await _check_brokers(target, lines.append, retry_zookeeper=False)
    assert any("p0" in line and state in line for line in lines)


@pytest.mark.parametrize(
    ("profile", "cluster_id", "topics", "masks", "warnings"),
    [
        (ENFORCED, "cluster-a", "orders", 1, 0),
        (ENFORCED, None, "orders", 1, 0),
        (ENFORCED, "other", "orders", 0, 0),
        (ID, "cluster-a", "users,orders", 0, 1),
        (ID, "cluster-a", "ord*", 0, 1),
        (ID, "cluster-a", "users", 0, 0),
    ],
)
def test_reader_gets_the_masks_or_a_warning(profile, cluster_id, topics, masks, warnings):
    warned = []
    target = for_reading(target_with(profile + MASKED), cluster_id, topics, warned.append)
    assert (len(target.mask_rules), len(warned)) == (masks, warnings)


def test_enforcement_without_a_cluster_id_breaks_the_file_but_not_the_connection(capsys):
    assert target_with(PRODUCTION + "enforce_safeguards = true").guarded_profiles == ()
    assert "expect_cluster_id" in capsys.readouterr().err
    with pytest.raises(ConfigError):
        read_config()


@pytest.mark.parametrize(("profile", "state"), [(ID, "safeguards off"), (ENFORCED, "locked")])
async def test_header_names_the_profile_and_the_state_of_its_safeguards(profile, state):
    async with console(
        replace(small(), cluster_id="cluster-a"), target=target_with(profile + PRODUCTION)
    ) as ui:
        header = ui.text.splitlines()[0]
        assert ("p0" in header, "prod" in header.lower(), state in header) == (True, True, True)
        assert ("not active" in ui.app.state.settings.cluster_label[1]) is (profile == ID)


@pytest.mark.parametrize(
    ("profile", "cluster_id"), [(ID, "cluster-a"), (ENFORCED, "cluster-a"), (ENFORCED, "other")]
)
async def test_startup_preview_has_the_same_header_as_the_console(profile, cluster_id, monkeypatch):
    target, snapshot = target_with(profile + PRODUCTION), replace(small(), cluster_id=cluster_id)
    screen = Emulator(120, 40)
    monkeypatch.setattr(startup_preview, "terminal_size", lambda: os.terminal_size((120, 40)))
    monkeypatch.setattr(startup_preview, "draw", lambda text: screen.feed(text.encode()))
    preview = startup_preview.create_startup_preview(
        target, "local", Charset.UNICODE, is_locked=False, has_topics=False
    )
    preview.take(ClusterState(snapshot, problems=ProblemDetector().check(snapshot, now=NOW)))
    async with console(snapshot, size=(120, 40), target=target) as ui:
        assert screen.lines[0].rstrip() == ui.lines[0]


async def test_open_records_screen_follows_the_masks_of_the_cluster_that_responds():
    target = target_with(ENFORCED + MASKED)
    async with console(target=target, mask_rules=target.mask_rules, linked=Location("tail", "orders")) as ui:

        def is_masked() -> bool:
            return ui.app.pages.view.decoder.is_masked("orders", RecordPart.VALUE)

        assert is_masked()
        await ui.publish(replace(small(), cluster_id="other"))
        await ui.until(lambda: not is_masked())
        await ui.publish(replace(small(), cluster_id="cluster-a"))
        await ui.until(lambda: is_masked() and len(ui.app.pages.children) == 1)


def test_broken_file_gives_a_visitor_no_unmasked_console(monkeypatch):
    target = target_with(ENFORCED + MASKED + "[")
    monkeypatch.setattr("ktui.tui.tty.terminal.is_served", lambda: True)
    monkeypatch.setattr("ktui.tui.tty.terminal.unsupported_terminal_reason", lambda: None)
    monkeypatch.setattr("ktui.tui.tty.terminal.prepare", pytest.fail)
    with pytest.raises(ConfigError):
        run_console(target)
