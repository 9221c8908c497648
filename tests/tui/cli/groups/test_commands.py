import csv
import json
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups.coverage import Coverage
from ktui.adapters.groups.listed_groups import ListedGroups
from ktui.adapters.groups.model import GroupDetail, GroupListing, LagStatus
from ktui.tui.cli.groups import listing, opening
from ktui.tui.cli.groups import reading as group_reading
from ktui.tui.cli.groups.listing import list_groups
from ktui.tui.cli.groups.reading import describe_groups
from tests.tui.builders import NOW
from tests.tui.group_builders import ARCHIVER, BILLING, LOST, detail, listed, part, view

FAULT = ReadFailure("list of groups", "broker 2", "no response within 5 s", NOW)


class Reader:
    """A fake group reader that returns the sample groups."""

    faults: tuple[ReadFailure, ...] = ()
    gaps: tuple[ReadFailure, ...] = ()
    known = view().by_name
    unloaded: frozenset[str] = frozenset()
    watched_s: float | None = None

    def __init__(self, pool: object, snapshot: object, *, timeout_s: float, **_: object) -> None:
        self.unread: dict[str, ReadFailure] = {}

    async def list_patiently(self) -> dict[str, GroupListing]:
        return dict(self.known)

    async def search(self, names: Sequence[str]) -> ListedGroups:
        return ListedGroups(self.known, {}, Coverage(), frozenset(), self.unloaded)

    async def details_patiently(
        self, groups: Sequence[GroupListing], *, over_s: float | None = None
    ) -> dict[str, GroupDetail]:
        Reader.watched_s = over_s
        return {"billing": BILLING, "archiver": ARCHIVER}

    def prefetch_settings(self) -> None:
        pass

    async def settings_of(self, details: Iterable[GroupDetail]) -> dict[str, TopicSettings]:
        return {"orders": TopicSettings(retention_ms=45_000, cleanup_policy="delete")}


@pytest.fixture(autouse=True)
def cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    class Cluster:
        pool = newest = load_topics = None

        async def preliminary_snapshot(self, complete: object) -> None:
            return None

        async def snapshot(self) -> ClusterSnapshot:
            return ClusterSnapshot(is_loaded=True)

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: bool) -> AsyncIterator[Cluster]:
        yield Cluster()

    monkeypatch.setattr(opening, "open_cluster", open_cluster)
    monkeypatch.setattr(group_reading, "GroupReader", Reader)
    monkeypatch.setattr(listing, "GroupLister", Reader)
    monkeypatch.setattr("ktui.tui.cli.groups.listing.GroupReader", Reader)


def document(capsys: pytest.CaptureFixture[str]) -> Any:
    return json.loads(capsys.readouterr().out)


async def test_group_list_prints_one_line_per_group(capsys: pytest.CaptureFixture[str]) -> None:
    assert await list_groups(ConnectionConfig(), with_lag=False, as_json=False) == 0
    assert capsys.readouterr().out.splitlines() == [
        "GROUP      TYPE     COORDINATOR  STATE",
        "archiver   classic            1  Empty",
        "billing    classic            1  Stable",
        "connect-x  connect            1  Stable",
    ]
    await list_groups(ConnectionConfig(), with_lag=True, as_json=False)
    assert capsys.readouterr().out.splitlines()[1:3] == [
        "archiver   classic            1        0  5,000        2h  Empty",
        "billing    classic            1        2    100       40s  Stable",
    ]


async def test_group_list_json_includes_lag_and_the_brokers_that_could_not_be_queried(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Reader, "faults", (FAULT,))
    await list_groups(ConnectionConfig(), with_lag=True, as_json=True)
    report = document(capsys)
    assert report["groups"][1] == {
        "name": "billing", "type": "classic", "protocol": "consumer", "state": "Stable", "coordinator": 1,
        "members": 2, "lag": 100, "lost": 0, "behind_s": 40.0, "trend_per_s": -2.0,
        "catch_up_s": 50.0, "status": "OK", "standby_of": None, "uncommitted": [], "reason": None,
    }  # fmt: skip
    unknown = report["groups"][2]
    assert (unknown["members"], unknown["lag"], unknown["status"]) == (None, None, None)
    assert report["faults"][0]["where"] == "broker 2"


async def test_no_format_calls_a_group_caught_up_beside_a_partition_without_an_offset(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    caught_up = detail("archiver", part(0, 9, 9, status=LagStatus.OK, member=None), members=())
    monkeypatch.setitem(globals(), "ARCHIVER", replace(caught_up, uncommitted=(("orders", 1),)))

    await list_groups(ConnectionConfig(), ["archiver"], with_lag=True, as_json=False)
    assert capsys.readouterr().out.split()[-3:] == ["?", "?", "Empty"]
    await list_groups(ConnectionConfig(), ["archiver"], with_lag=True, as_json=False, as_csv=True)
    assert capsys.readouterr().out.splitlines()[-1].endswith(",Empty,0,,,,")
    await list_groups(ConnectionConfig(), ["archiver"], with_lag=True, as_json=True)
    (group,) = document(capsys)["groups"]
    assert (group["status"], group["catch_up_s"]) == (None, None)
    assert (group["lag"], group["uncommitted"]) == (0, [{"topic": "orders", "partition": 1}])


@pytest.mark.parametrize(("uncommitted", "mark"), [((("orders", 1),), "true"), ((), "false")])
async def test_csv_marks_a_lag_that_is_a_lower_bound(capsys, monkeypatch, uncommitted, mark) -> None:
    lagging = detail("archiver", part(0, 9, 49, status=LagStatus.OK, member=None), members=())
    monkeypatch.setitem(globals(), "ARCHIVER", replace(lagging, uncommitted=uncommitted))

    await list_groups(ConnectionConfig(), ["archiver"], with_lag=True, as_json=False, as_csv=True)

    (row,) = csv.DictReader(capsys.readouterr().out.splitlines())
    assert (row["lag"], row["lag_is_lower_bound"]) == ("40", mark)


async def test_group_describe_does_not_call_a_group_missing_while_its_coordinator_loads(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Reader, "unloaded", frozenset({"late"}))
    message = "cannot read group late: its coordinator is still loading or moving"
    assert await describe_groups(ConnectionConfig(), ["billing", "late"], over_s=None, as_json=False) == 2
    assert capsys.readouterr().err.startswith(f"ktui: {message} (try again, or raise --timeout)\n")
    with pytest.raises(NoResponseError, match=message):
        await describe_groups(ConnectionConfig(), ["late"], over_s=None, as_json=False)


async def test_group_describe_prints_existing_groups_and_an_error_for_a_missing_group(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert await describe_groups(ConnectionConfig(), ["billing", "nope"], over_s=None, as_json=False) == 1
    captured = capsys.readouterr()
    assert captured.err == "ktui: Group nope does not exist, or you are not authorized to describe it.\n"
    lines = captured.out.splitlines()
    assert lines[0] == "billing  classic  Stable   2 members   assignor range   coordinator: broker 1"
    assert lines[1] == "  time lag 40s   lag 100   trend -2.0/s   catch-up 50s   status catching up"
    assert lines[2] == "  ▲ Retention will soon delete unconsumed records: orders-0."
    assert lines[4].split() == [
        "orders", "0", "900", "1,000", "100", "40s", "-2.0/s", "catching", "up", "billing-1", "10.0.0.7",
    ]  # fmt: skip


async def test_group_describe_json_includes_partitions_and_members(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert await describe_groups(ConnectionConfig(), ["billing"], over_s=30.0, as_json=True) == 0
    assert Reader.watched_s == 30.0
    (described,) = document(capsys)["groups"]
    assert described["partitions"][0] == {
        "topic": "orders", "partition": 0, "committed": 900, "end": 1000, "start": 0, "lag": 100, "lost": 0,
        "behind_s": 40.0, "trend_per_s": -2.0, "status": "OK", "member": "m-1",
    }  # fmt: skip
    assert described["members"][1] == {
        "subscribed_topics": None, "subscribed_regex": None,
        "id": "m-2", "instance_id": "static-2", "client_id": "billing-2", "host": "10.0.0.8",
        "assigned": {"orders": [3, 5]},
    }  # fmt: skip


@pytest.mark.parametrize("as_csv", [False, True])
async def test_group_list_reports_lost_records_outside_the_table(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, as_csv: bool
) -> None:
    async def list_with(lost: int) -> tuple[str, str]:
        async def details_patiently(*_: object, **__: object) -> dict[str, GroupDetail]:
            return {
                "billing": detail("billing", part(0, 3, 50, lag=0, lost=lost), part(1, 5, None, lost=None))
            }

        monkeypatch.setattr(Reader, "details_patiently", details_patiently)
        await list_groups(ConnectionConfig(), with_lag=True, as_json=False, as_csv=as_csv)
        return capsys.readouterr()

    table, notes = await list_with(47)
    usual_table, usual_notes = await list_with(0)
    assert table == usual_table
    (note,) = set(notes.splitlines()) - set(usual_notes.splitlines())
    assert {"billing", "47"} <= set(note.split())
    assert "billing" not in usual_notes


async def test_group_lag_is_unknown_if_a_committed_offset_is_beyond_the_log_end(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def search(self, names: Sequence[str]) -> ListedGroups:
        return ListedGroups(self.known, {}, Coverage(), frozenset(), self.unloaded)

    async def details_patiently(*_: object, **__: object) -> dict[str, GroupDetail]:
        return {"lost": LOST}

    monkeypatch.setattr(Reader, "known", {"lost": listed("lost", "Empty")})
    monkeypatch.setattr(Reader, "details_patiently", details_patiently)
    await describe_groups(ConnectionConfig(), ["lost"], over_s=None, as_json=True)
    (described,) = document(capsys)["groups"]
    assert (described["lag"], described["status"]) == (None, "BEYOND END")
    assert [(part["lag"], part["status"]) for part in described["partitions"]] == [
        (4, None),
        (None, "BEYOND END"),
    ]
    await describe_groups(ConnectionConfig(), ["lost"], over_s=None, as_json=False)
    lines = capsys.readouterr().out.splitlines()
    assert lines[1].endswith("status BEYOND END")
    assert lines[2].startswith("  ▲ Committed offset is past the end: orders-1.")
    assert lines[5].split()[:8] == ["orders", "1", "10", "3", "?", "?", "BEYOND", "END"]
    await list_groups(ConnectionConfig(), with_lag=True, as_json=False)
    assert capsys.readouterr().out.splitlines()[1].split() == [
        "lost", "classic", "1", "0", "BEYOND", "END", "?", "Empty"
    ]  # fmt: skip


async def test_group_describe_exits_1_with_unknown_lag_if_acls_hide_a_consumed_topic(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    hidden = replace(part(0, None, None), topic="secret", is_hidden=True)
    seen = replace(detail("billing", part(1, 5, 5), hidden), is_partial=True, reason="needs Describe")

    async def search(self, names: Sequence[str]) -> ListedGroups:
        return ListedGroups(self.known, {}, Coverage(), frozenset(), self.unloaded)

    async def details_patiently(*_: object, **__: object) -> dict[str, GroupDetail]:
        return {"billing": seen}

    monkeypatch.setattr(Reader, "details_patiently", details_patiently)
    assert await describe_groups(ConnectionConfig(), ["billing"], over_s=None, as_json=True) == 1
    (described,) = document(capsys)["groups"]
    assert (described["lag"], described["lost"], described["behind_s"], described["reason"]) == (
        None,
        None,
        None,
        "needs Describe",
    )
    assert await describe_groups(ConnectionConfig(), ["billing"], over_s=None, as_json=False) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[1].startswith("  time lag ?   lag ?")
    assert "▲ needs Describe" in lines[2]
    assert lines[5].split()[:7] == ["secret", "0", "?", "?", "?", "?", "billing-1"]
    assert await list_groups(ConnectionConfig(), with_lag=True, as_json=False) == 0
    assert capsys.readouterr().out.splitlines()[2].split() == [
        "billing",
        "classic",
        "1",
        "1",
        "?",
        "?",
        "Stable",
    ]


async def test_group_list_fails_on_an_unresponsive_broker_rather_than_printing_an_empty_list(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(Reader, "faults", (FAULT,))
    monkeypatch.setattr(Reader, "known", {})
    with pytest.raises(NoResponseError, match="broker 2: no response"):
        await list_groups(ConnectionConfig(), with_lag=False, as_json=True)
