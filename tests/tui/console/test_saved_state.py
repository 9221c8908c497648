import json
import shutil
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.milestones import with_milestones
from ktui.tui.console.saved import store
from ktui.tui.console.saved.fingerprint import Fingerprint
from ktui.tui.console.saved.history import MAX_AGE_S, Gap, join_runs, with_history
from ktui.tui.console.saved.memory import ConsoleMemory
from ktui.tui.console.saved.run import MAX_GROUPS, Run, SortChoice
from ktui.tui.console.saved.run_file import decode_run, encode_run
from ktui.tui.console.saved.store import RunStore
from tests.adapters.events.scripted_cluster import ScriptedCluster, topic, without
from tests.support import broker_faults
from tests.tui import builders
from tests.tui.builders import NOW, small
from tests.tui.harness import console

FORMAT_1 = Path(__file__).with_name("saved-run-format-1.json")
HOUR = 3600


def cluster(started_at, *, loses_broker=False):
    scripted = ScriptedCluster()
    scripted.now = started_at
    scripted.load(topic("orders"))
    if loses_broker:
        scripted.wait(10)
        scripted.apply(scripted.brokers(1, 3))
        scripted.apply(scripted.topics(without(topic("orders"), 2)))
    return scripted


def run_that_created(name, started_at, saved_at, *, created_at=None, has_ended=True):
    scripted = cluster(started_at)
    scripted.now = created_at or started_at + 1
    scripted.apply(scripted.topics(topic(name)))
    return Run(started_at, saved_at, has_ended, scripted.reducer.timeline.view.groups)


def summary(groups):
    return [group.head.detail if isinstance(group, Gap) else group.entry(0).topic for group in groups]


def saved_files():
    return sorted((default_state_directory() / "consoles").glob("*/*.json"))


@asynccontextmanager
async def started(after_s=0, *, snapshot=None, loses_broker=False):
    """Start a console at `NOW + after_s`, and wait until it has loaded the earlier runs."""
    async with console(snapshot or small(), size=(120, 30), remembers=True) as running:
        running.feed.clocks.passed += after_s
        running.feed.publish(timeline=cluster(NOW + after_s, loses_broker=loses_broker).reducer.timeline.view)
        await running.until(lambda: running.app.state.memory._loading is not None)
        running.app.state.memory._loading.result()
        await running.pass_time(60)
        yield running


@pytest.mark.slow
async def test_restarted_console_lists_earlier_events_and_how_long_ktui_was_not_running():
    async with started(loses_broker=True):
        pass
    async with started(HOUR + 60) as running:
        await running.press("7")
        assert "1h" in running.line_with("ktui was not running")
        assert "1 leader moved, 3 ISR shrinks" in running.line_with("broker 2 down")
        assert "ongoing" not in running.text
        assert "0 changes since" in running.line_with("5 earlier")


@pytest.mark.slow
async def test_overview_does_not_spend_a_row_on_a_quick_restart():
    async with started(loses_broker=True):
        pass
    async with started(70) as running:
        assert "broker 2 down" in running.text
        assert "incomplete" not in running.text
        await running.press("7")
        assert "incomplete" in running.text


@pytest.mark.slow
async def test_saved_events_are_separate_for_each_cluster():
    async with started(loses_broker=True):
        pass
    async with started(HOUR, snapshot=replace(small(), cluster_id="../other")) as running:
        await running.press("7")
        assert "broker 2 down" not in running.text
    assert len({path.parent for path in saved_files()}) == 2


@pytest.mark.slow
async def test_sort_order_and_command_history_survive_a_console_restart():
    async with started() as running:
        await running.command("topics")
        default = running.app.pages.view.effective_sort
        await running.press("s", "s")
        chosen = running.app.pages.view.effective_sort
        assert chosen != default
        await running.command("brokers")
    async with started(HOUR) as running:
        await running.press("colon", "up", "enter")
        assert running.app.page_stack.here.screen == "brokers"
        await running.press("3")
        assert running.app.pages.view.effective_sort == chosen


@pytest.mark.slow
async def test_latest_choice_of_record_columns_survives_a_console_restart():
    async with started() as running:
        running.app.state.memory.note_fields("orders", ".status")
        running.app.state.memory.note_fields("payments", ".amount")
    async with started(HOUR) as running:
        running.app.state.memory.note_fields("payments", "")
    async with started(2 * HOUR) as running:
        assert list(map(running.app.state.memory.fields_for, ("orders", "payments"))) == [".status", ""]


@pytest.mark.slow
@pytest.mark.parametrize("screen", ["topics", "partitions", "brokers", "groups"])
async def test_saved_sort_is_announced_and_stays_cleared(screen):
    async with started() as running:
        await running.command(screen)
        default = running.lines[2]
        await running.press("s")
        assert "saved" not in running.lines[2]
    async with started(HOUR) as running:
        await running.command(screen)
        assert "saved sort" in running.lines[2]
        assert ":sort clear" in running.lines[2]
        await running.press("colon")
        await running.type("sort cle")
        await running.press("tab", "enter")
        assert running.lines[2] == default
    async with started(2 * HOUR) as running:
        await running.command(screen)
        assert running.lines[2] == default


@pytest.mark.slow
async def test_search_terms_are_omitted_from_the_saved_command_history():
    async with started() as running:
        for command in ("topics s3cret", "events s3cret", "filter s3cret", "tail orders s3cret"):
            await running.command(command)
    (path,) = saved_files()
    assert "topics" in json.loads(path.read_bytes())["commands"]
    assert b"s3cret" not in path.read_bytes()
    assert path.stat().st_mode & 0o077 == 0


@pytest.mark.slow
async def test_record_key_typed_in_place_of_a_topic_is_not_saved_in_the_command_history():
    async with started() as running:
        for command in ("tail s3cret", "tail key=s3cret", "dlq orders s3cret", "topic orders s3cret"):
            await running.command(command)
        await running.command("tail order*,payments s3cret")
        await running.command("chart orders payments")
    (path,) = saved_files()
    saved = set(json.loads(path.read_bytes())["commands"])
    assert saved == {"tail order*,payments", "chart orders payments"}


@pytest.mark.slow
async def test_quorum_leader_history_ignores_a_leader_change_saved_by_an_earlier_session():
    stamp = Stamp(SourceName.METADATA_LOG, NOW + 1)
    moved = TimelineEntry(EventKind.CONTROLLER_MOVED, stamp, before=2, after=3, seq=1)
    group = EventGroup(1, moved, (moved,), moved.counts, NOW + 1, NOW + 1)
    RunStore(default_state_directory() / "consoles", small().cluster_id).save(
        Run(NOW, NOW + 9, True, (group,))
    )
    async with started(HOUR) as running:
        assert len(running.app.state.timeline.groups) == 2
        await running.press("9")
        await running.pass_time(1)
        assert running.app.pages.view._history_panel.display
        assert not any(line.split()[:1] == ["3"] and "━" in line for line in running.lines)


@pytest.mark.slow
async def test_topic_history_says_that_it_includes_earlier_console_sessions():
    async with started(loses_broker=True):
        pass
    async with started(HOUR) as running:
        await running.command("topic orders")
        await running.press(*["tab"] * 5)
        await running.until(lambda: "and earlier runs" in running.text)


@pytest.mark.parametrize(
    "damage",
    [
        lambda data: data[: len(data) // 2],
        lambda data: b"\xff\x00",
        lambda data: b"[]",
        lambda data: data.replace(b'"format":1', b'"format":2'),
        lambda data: data.replace(b'"seen_at":', b'"seen_at":-'),
        lambda data: data.replace(b'"kind":"', b'"kind":"x'),
    ],
)
def test_events_of_other_sessions_still_load_if_one_session_file_is_corrupt(tmp_path, damage):
    RunStore(tmp_path, "id").save(run_that_created("lost", NOW, NOW + 10))
    (path,) = tmp_path.glob("*/*.json")
    path.write_bytes(damage(path.read_bytes()))
    RunStore(tmp_path, "id").save(run_that_created("kept", NOW + 20, NOW + 30))
    (run,) = RunStore(tmp_path, "id").load()
    assert summary(run.groups) == ["kept"]


@pytest.mark.slow
async def test_console_shows_no_error_if_its_state_directory_is_not_writable():
    # A file in the directory's place fails for root too, unlike a permission.
    default_state_directory().mkdir(parents=True, exist_ok=True)
    (default_state_directory() / "consoles").touch()
    async with started(loses_broker=True) as running:
        await running.press("7")
        assert "broker 2 down" in running.text
        assert not running.app._notifications
    assert running.app.state.memory._saving.exception() is None


def test_event_saved_by_two_concurrent_consoles_is_listed_only_once(tmp_path):
    first = RunStore(tmp_path, "id")
    second = RunStore(tmp_path, "id")
    shared = run_that_created("seen-by-both", NOW + 50, NOW + 200, created_at=NOW + 60)
    early = run_that_created("seen-by-one", NOW, NOW + 100)
    first.save(replace(early, groups=(*early.groups, *shared.groups)))
    second.save(shared)
    history = join_runs(RunStore(tmp_path, "id").load(), NOW + 500)
    assert summary(history) == ["seen-by-one", "seen-by-both", "ktui was not running for 5m"]


def test_merged_history_of_two_overlapping_sessions_contains_the_events_of_both():
    longer = run_that_created("later", NOW, NOW + 200, created_at=NOW + 90)
    shorter = run_that_created("earlier", NOW + 10, NOW + 100, created_at=NOW + 20)
    assert summary(join_runs([longer, shorter], NOW + 200)) == ["earlier", "later"]


def test_saved_events_are_restored_in_chronological_order():
    scripted = cluster(NOW, loses_broker=True)
    scripted.wait(60)
    scripted.apply(scripted.topics(topic("between")))
    scripted.wait(60)
    scripted.apply(scripted.brokers(1, 2, 3))
    run = decode_run(encode_run(Run(NOW, NOW + 200, True, scripted.reducer.timeline.view.groups)))
    restored = with_history(cluster(NOW + 200).reducer.timeline.view, join_runs([run], NOW + 200))
    kinds = [group.entry(0).kind for group in with_milestones(restored)]
    assert kinds == [EventKind.BROKER_LEFT, EventKind.TOPIC_CREATED, EventKind.BROKER_JOINED]


@pytest.mark.slow
async def test_partition_name_typed_as_a_command_is_saved_in_the_command_history():
    async with started() as running:
        await running.command("orders-3")
        assert running.app.state.memory.commands == ["partitions orders-3"]


def test_event_history_shows_a_gap_if_the_previous_console_was_killed():
    killed = run_that_created("a", NOW, NOW + 100, has_ended=False)
    assert summary(join_runs([killed], NOW + 400)) == ["a", "no events were saved for 5m"]


def test_saved_events_older_than_the_maximum_age_are_not_restored():
    assert join_runs([run_that_created("a", NOW, NOW + 10)], NOW + MAX_AGE_S + 60) == ()


@pytest.mark.slow
def test_console_saves_only_the_newest_events_if_there_are_more_than_the_limit():
    scripted = cluster(NOW)
    for number in range(MAX_GROUPS + 5):
        scripted.wait(60)
        scripted.apply(scripted.topics(topic(f"t{number}")))
    run = decode_run(encode_run(Run(NOW, scripted.now, True, scripted.reducer.timeline.view.groups)))
    assert summary(run.groups) == [f"t{number}" for number in range(5, MAX_GROUPS + 5)]


def test_saved_event_files_are_pruned_when_their_total_size_exceeds_the_limit(tmp_path, monkeypatch):
    run = run_that_created("a", NOW, NOW + 10)
    for _ in range(5):
        RunStore(tmp_path, "id").save(run)
    monkeypatch.setattr(store, "MAX_BYTES", 3 * next(tmp_path.glob("*/*")).stat().st_size)
    assert len(RunStore(tmp_path, "id").load()) == len(list(tmp_path.glob("*/*"))) == 3


def test_saved_state_file_in_format_version_1_round_trips_without_loss(tmp_path):
    RunStore(tmp_path, "id").save(Run(NOW, NOW))
    (path,) = tmp_path.glob("*/*.json")
    shutil.copy(FORMAT_1, path)
    (run,) = RunStore(tmp_path, "id").load()
    (group,) = run.groups
    assert (group.head.kind, group.head.broker, group.size) == (EventKind.BROKER_LEFT, 2, 5)
    assert (run.sorts["topics"].sort, list(run.commands)) == (("partitions", True), ["brokers"])
    RunStore(tmp_path / "again", "id").save(run)
    assert json.loads(next(tmp_path.glob("again/*/*")).read_bytes()) == json.loads(FORMAT_1.read_bytes())


@pytest.mark.slow
async def test_recreated_cluster_with_the_same_id_does_not_inherit_events():
    old = broker_faults.cluster(replicas=[broker_faults.replica(1)])
    new = replace(old, quorum=replace(old.quorum, voters=(broker_faults.replica(101, "new"),), observers=()))
    async with started(snapshot=old, loses_broker=True):
        pass
    for snapshot, is_listed in ((new, False), (old, True)):
        async with started(HOUR, snapshot=snapshot) as running:
            assert bool(running.app.state.timeline.groups) is is_listed


@pytest.mark.parametrize(
    ("earlier", "is_same"),
    [
        (Fingerprint(), True),
        (Fingerprint(topic_ids=("01" * 16, "ff"), addresses=("other-listener:1",)), True),
        (Fingerprint(topic_ids=("ff",), directory_ids=("disk-1", "replaced")), True),
        (Fingerprint(topic_ids=("ff",)), False),
        (Fingerprint(addresses=("elsewhere:1",)), False),
        (Fingerprint(metadata_offset=10**12), False),
    ],
)
def test_earlier_run_belongs_to_the_cluster_unless_its_fingerprint_differs(earlier, is_same):
    snapshot = broker_faults.cluster(builders.topic("orders", id=b"\1" * 16))
    assert earlier.may_belong_to(snapshot) is is_same


def test_sort_orders_saved_under_an_older_screen_name_are_restored() -> None:
    choice = SortChoice(NOW, ("topic", True))
    saved = encode_run(Run(NOW, NOW, sorts=dict.fromkeys(("moves", "may-stop/one", "topics"), choice)))
    assert decode_run(saved).sorts == dict.fromkeys(("reassignments", "safe-to-stop/one", "topics"), choice)


@pytest.mark.parametrize(("size", "saves"), [(1_000, 60), (750_000, 1)])
def test_changing_state_is_saved_at_a_pace_that_fits_its_size(tmp_path, monkeypatch, size, saves):
    def run_now(_, work, *arguments):
        done = Future()
        done.set_result(work(*arguments))
        return done

    monkeypatch.setattr(ThreadPoolExecutor, "submit", run_now)
    monkeypatch.setattr(RunStore, "save", save := Mock(return_value=size))
    now = NOW
    memory = ConsoleMemory(tmp_path, lambda: now)
    memory.follow(Mock(snapshot=small(), timeline=cluster(NOW).reducer.timeline.view))
    assert memory.poll()
    for second in range(300):
        now = NOW + second
        memory.note_command("topics")
        memory.poll()
    assert save.call_count == saves
