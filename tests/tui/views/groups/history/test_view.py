"""The group history screen."""

from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups.history.lag import GroupHistory
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.model import PAST_STEP_S, LagStatus
from ktui.tui.cli.groups.history import history_document
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.groups.history import rows
from ktui.tui.views.groups.history import view as shown
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW, small
from tests.tui.group_builders import BILLING, detail, part, view
from tests.tui.harness import Console, console
from tests.tui.views.groups.history.sample_history import HOUR_MS, NOW_MS, history


async def open_history(ui: Console) -> None:
    ui.feed.cluster = type("Cluster", (), {"pool": None})()
    await ui.press("6")
    ui.feed.publish(groups=view())
    await ui.settle()
    await ui.until(lambda: "billing" in ui.text)
    await ui.pilot.click(ui.app.pages.view.table, offset=(5, 1))
    await ui.press("h")


@pytest.mark.slow
async def test_group_history_shows_when_the_lag_began_and_which_members_left(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    requests: list[tuple[str, int]] = []

    async def read(_pool: Any, _topics: Any, group: str, since_ms: int) -> GroupHistory:
        requests.append((group, NOW_MS - since_ms))
        return history(since_ms)

    async def again(_pool: Any, _topics: Any, past: GroupLog, since_ms: int) -> GroupHistory:
        requests.append((f"{past.group} again", NOW_MS - since_ms))
        return history(since_ms)

    monkeypatch.setattr(shown, "read_history", read)
    monkeypatch.setattr(shown, "compute_history", again)
    async with console(small()) as ui:
        await open_history(ui)
        await ui.until(lambda: "Lagging since" in ui.text)
        assert "for 3h, lag 3,000" in ui.text
        assert "1 left: billing-1 (10.0.0.7)" in ui.text
        await ui.press("left_square_bracket")
        await ui.until(lambda: len(requests) == 2)
        assert requests == [("billing", 24 * HOUR_MS), ("billing again", 6 * HOUR_MS)]
        await ui.press("escape")
        assert ui.lines[2].startswith("Groups")


@pytest.mark.extended
async def test_group_history_and_problems_screens_show_the_same_lag_duration(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def read(_pool: Any, _topics: Any, _group: str, since_ms: int) -> GroupHistory:
        return history(since_ms)

    monkeypatch.setattr(shown, "read_history", read)
    async with console(small()) as ui:
        await open_history(ui)
        await ui.until(lambda: "Lagging since" in ui.text)
        assert "for 3h" in ui.text
        late = detail("billing", part(0, 0, 50, status=LagStatus.WARNING, behind_s=900.0))
        ui.feed.publish(groups=view(details={"billing": replace(late, behind_since=NOW - 7_200)}))
        await ui.until(lambda: "for 2h" in ui.text)
        await ui.press("5")
        assert any("billing is falling behind" in line and " 2h" in line for line in ui.lines)


@pytest.mark.slow
async def test_group_history_refreshes_automatically(monkeypatch: pytest.MonkeyPatch) -> None:
    """The interval grows when a read is slow."""
    calls: list[float] = []
    async with console(small()) as ui:

        async def read(_pool: Any, _topics: Any, _group: str, since_ms: int) -> GroupHistory:
            calls.append(ui.feed.clocks.passed)
            ui.feed.clocks.passed += len(calls) - 1
            return history(since_ms)

        monkeypatch.setattr(shown, "read_history", read)
        await open_history(ui)
        await ui.until(lambda: "Lagging since" in ui.text)
        for count, pause_s in ((2, shown.PERIOD_S), (3, 100.0)):
            await ui.pass_time(pause_s - 2)
            assert len(calls) == count - 1
            await ui.pass_time(2)
            await ui.until(lambda count=count: len(calls) == count)  # type: ignore[misc]


@pytest.mark.extended
async def test_group_history_is_retried_after_a_coordinator_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    errors = [NoResponseError("no answer from \x1b]0;broker\x07")]

    async def read(_pool: Any, _topics: Any, group: str, since_ms: int) -> GroupHistory:
        if errors:
            raise errors.pop()
        return history(since_ms)

    monkeypatch.setattr(shown, "read_history", read)
    async with console(small()) as ui:
        await open_history(ui)
        await ui.until(lambda: r"no answer from \x1b]0;broker\x07" in ui.text)
        await ui.pass_time(10)
        await ui.until(lambda: "Lagging since" in ui.text)
        errors.append(NoResponseError("it hangs"))
        await ui.press("r")
        await ui.pass_time(1)
        await ui.until(lambda: "history, group billing: it hangs" in ui.text)
        assert "Lagging since" in ui.text


@pytest.mark.extended
async def test_group_history_stays_visible_with_a_warning_if_a_refresh_fails(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    histories: list[GroupHistory] = []

    async def read(_pool: Any, _topics: Any, _group: str, _since_ms: int) -> GroupHistory:
        return histories.pop()

    monkeypatch.setattr(shown, "read_history", read)
    async with console(small()) as ui:
        histories += [
            history(0),
            GroupHistory(GroupLog("billing", reason="broker 2 is silent"), 0),
            history(0),
        ]
        await open_history(ui)
        await ui.until(lambda: "Lagging since" in ui.text)
        await ui.pass_time(shown.PERIOD_S)
        await ui.until(lambda: "history, group billing: broker 2 is silent" in ui.text)
        assert "Lagging since" in ui.text
        await ui.pass_time(10)
        await ui.until(lambda: "is silent" not in ui.text)


@pytest.mark.slow
async def test_group_history_shows_the_lag_observed_by_ktui_if_the_offsets_topic_is_unreadable(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def read(_pool: Any, _topics: Any, group: str, since_ms: int) -> GroupHistory:
        return GroupHistory(GroupLog(group, reason="needs Read on topic __consumer_offsets"), since_ms)

    monkeypatch.setattr(shown, "read_history", read)
    async with console(small()) as ui:
        await open_history(ui)
        await ui.until(lambda: "needs Read on topic __consumer_offsets" in ui.text)
        assert ui.feed.wanted_groups.groups == {"billing"}
        step = round(NOW) // PAST_STEP_S
        seen = replace(BILLING, lag_history=((step - 1, 70), (step, 80)))
        ui.feed.publish(groups=replace(view(), revision=9, details={"billing": seen}))
        await ui.until(lambda: "Total lag" in ui.text)


def test_group_history_is_marked_incomplete_if_the_lag_on_one_topic_is_unknown() -> None:
    partial = replace(history(0), behind=(), errors=("the lag on payments is unknown: needs Describe",))
    first, error = (plain(line) for line in rows.summary_lines(partial, TimeFormatter(is_utc=True)))
    assert first.startswith("Lag history is incomplete, lag ?")
    assert error == "▲ the lag on payments is unknown: needs Describe"
    document = history_document(partial)
    assert document["errors"] == list(partial.errors)
    assert {point["lag"] for point in document["lag"]} == {None}
