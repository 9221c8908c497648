"""`W` on a group: its lag causes, their evidence, and navigation to the record."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError, FailureKind, NoResponseError
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.groups.model import LagStatus
from ktui.adapters.groups.why.facts import BrokerIssue, GroupFacts, HotKey, OpenTransaction
from ktui.tui.actions.page_stack import Location
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.views.groups.why import view as causes_view
from ktui.widgets.text.cells import plain
from tests.adapters.groups.why.fact_builders import (
    NOW,
    commits,
    end_offset_samples,
    group,
    member,
    part,
    unread,
)
from tests.tui.builders import small, without_broker_2
from tests.tui.group_builders import detail, listed, view
from tests.tui.group_builders import part as lagging
from tests.tui.harness import Console, console

pytestmark = pytest.mark.slow

CLUSTER = SimpleNamespace(pool=None, publisher=SimpleNamespace(snapshot=None))
STUCK = group(part(1, end=50, committed=7, unread=unread(7, 60), seen_from=NOW - 60))


@pytest.fixture
def responses(monkeypatch: pytest.MonkeyPatch) -> list[GroupFacts | AdapterError]:
    """Return the queue of poll results. The last result repeats."""
    queued: list[GroupFacts | AdapterError] = [STUCK]

    class Inspection:
        def __init__(self, pool: object, snapshot: object, name: str, *, timeout_s: float) -> None:
            self.group = name

        async def poll(self) -> GroupFacts:
            response = queued.pop(0) if len(queued) > 1 else queued[0]
            if isinstance(response, AdapterError):
                raise response
            return response

    monkeypatch.setattr(causes_view, "StandbyAwareInspection", Inspection)
    return queued


async def open_causes(ui: Console) -> None:
    await ui.press("6")
    ui.feed.publish(groups=view())
    await ui.press("slash")
    await ui.type("billing")
    await ui.press("enter")
    await ui.press("W")


async def test_lag_diagnosis_has_shortcuts_to_view_and_skip_the_record_a_group_is_stuck_on(
    responses: list[GroupFacts | AdapterError],
) -> None:
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "43 records are waiting" in " ".join(ui.text.split()))
        assert "orders-1 @ 7" in ui.line_with("stuck on one record")
        assert "enter open" in ui.keys
        await ui.press("enter")
        place = ui.app.page_stack.here
        assert (place.screen, place.subject, place.aspect, place.start) == (
            "tail",
            "orders",
            "partition=1",
            "+7",
        )
        await ui.press("escape", "t")
        assert ui.app.page_stack.here == place
        await ui.press("escape")
        assert "Why is billing lagging?" in ui.text
        await ui.press("R")
        await ui.until(lambda: "orders:1" in ui.text)
        assert "skip one record" in ui.line_with("To  ")
        assert "billing, at orders-1 @ 7" in ui.text


async def test_cause_stays_while_a_broker_is_late_and_goes_once_offsets_disprove_it(
    responses: list[GroupFacts | AdapterError],
) -> None:
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "stuck on one record" in ui.text)
        responses[:] = [group(part(1, committed=7), is_awaited=True, watched_s=100)] * 2
        await ui.pass_time(3)
        await ui.until(lambda: len(responses) == 1)
        await ui.pass_time(1)
        assert "stuck on one record" in ui.text
        responses[:] = [group(part(1, committed=50, end=50))]
        await ui.pass_time(3)
        await ui.until(lambda: "The group is not lagging" in ui.text)


@pytest.mark.parametrize(
    "late",
    [
        pytest.param(group(part(1, committed=50)), id="the-offset-moved"),
        pytest.param(group(part(1, committed=7), state="PreparingRebalance"), id="the-state-changed"),
        pytest.param(GroupFacts("billing", STUCK.now + 60), id="the-coordinator-keeps-loading"),
    ],
)
async def test_outdated_cause_goes_although_a_broker_is_late(
    responses: list[GroupFacts | AdapterError], late: GroupFacts
) -> None:
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "stuck on one record" in ui.text)
        responses[:] = [replace(late, is_awaited=True)]
        await ui.pass_time(3)
        await ui.until(lambda: "stuck on one record" not in ui.text)


async def test_lag_diagnosis_can_be_opened_from_the_overview_during_a_broker_outage(
    responses: list[GroupFacts | AdapterError],
) -> None:
    late = detail("billing", lagging(0, 5, 900, status=LagStatus.WARNING, behind_s=900.0))
    late = replace(late, last_member_at=late.read_at)
    async with console(small(), cluster=CLUSTER) as ui:
        ui.feed.publish(without_broker_2(small()), groups=view(listed("billing"), details={"billing": late}))
        await ui.until(lambda: "Broker 2 down" in ui.text and "falling behind" in ui.text)
        await ui.press("W")
        await ui.until(lambda: "Why is billing lagging?" in ui.text)


async def test_lag_diagnosis_discards_an_expired_result_when_reopened(
    responses: list[GroupFacts | AdapterError],
) -> None:
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "stuck on one record" in ui.text)
        await ui.press("escape")
        responses[:] = [NoResponseError("it is busy")]
        await ui.pass_time(causes_view.MAX_DIAGNOSIS_AGE_S + 1)
        await ui.press("W")
        await ui.until(lambda: "it is busy" in ui.text)
        assert "stuck on one record" not in ui.text


@pytest.mark.extended
async def test_lag_diagnosis_remembers_the_blocking_record_while_the_user_views_another_group(
    responses: list[GroupFacts | AdapterError],
) -> None:
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "stuck on one record" in ui.text and "R skip record" in ui.keys)
        responses[:] = [group(part(1, end=50, committed=7, owner=None))]
        for name in ("archiver", "billing"):
            await ui.app.dispatch.go(Location("why", name))
            await ui.pass_time(3)
        await ui.until(lambda: "stopped at orders-1 @ 7: press R to skip it" in ui.text)


@pytest.mark.extended
async def test_lag_diagnosis_still_offers_to_skip_the_blocking_record_after_the_consumers_stop(
    responses: list[GroupFacts | AdapterError],
) -> None:
    stopped = part(1, end=50, committed=7, owner=None)
    responses[:] = [STUCK, group(stopped), group(replace(stopped, committed=8))]
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "stuck on one record" in ui.text)
        await ui.pass_time(3)
        await ui.until(lambda: "stopped at orders-1 @ 7: press R to skip it" in ui.text)
        chosen = ui.app.pages.view.current_selection()
        assert (chosen.partitions, chosen.resource) == ({"orders": (1,)}, SelectedGroup("billing"))
        assert chosen.resource.text.startswith("billing, at ")
        await ui.pass_time(3)
        await ui.until(lambda: "stopped at" not in ui.text)
        assert ui.app.pages.view.current_selection().resource == SelectedGroup("billing")


@pytest.mark.extended
async def test_enter_opens_the_events_screen_if_the_diagnosed_lag_cause_is_a_broker_failure(
    responses: list[GroupFacts | AdapterError],
) -> None:
    trouble = BrokerIssue(3, "connection refused", NOW - 9, ("orders", 1))
    responses[:] = [group(part(1, end=5, committed=5), broker_issues=(trouble,))]
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "Broker 3: connection refused." in ui.text)
        await ui.press("enter")
        assert ui.app.page_stack.here.screen == "events"


async def test_lag_diagnosis_waits_for_a_rebalance_to_finish_before_giving_a_result(
    responses: list[GroupFacts | AdapterError],
) -> None:
    moving = group(members=(member(),), state="PreparingRebalance", moving_since=NOW - 2)
    responses[:] = [moving, group(part(end=5, committed=5))]
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "The diagnosis will be ready within" in ui.text)
        await ui.pass_time(3)
        await ui.until(lambda: "The group is not lagging." in ui.text)


async def test_lag_diagnosis_shows_an_error_if_reading_the_group_times_out(
    responses: list[GroupFacts | AdapterError],
) -> None:
    responses[:] = [NoResponseError("no response within 5 s.")]
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "Cannot inspect the group: no response within 5 s." in ui.text)
        assert ".." not in ui.text


async def test_lag_diagnosis_shows_a_hot_key_unless_it_is_masked(
    responses: list[GroupFacts | AdapterError],
) -> None:
    hot = part(1, ends=end_offset_samples(90), moves=commits(1, 9), busy_key=HotKey(b"customer-1", 0.8))
    responses[:] = [
        group(hot, part(0, ends=end_offset_samples(2), moves=commits(1, 2.13), owner=member("b")))
    ]
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "80% of the records have the key customer-1." in " ".join(ui.text.split()))
    masked = MaskRule("orders", part=RecordPart.KEY)
    async with console(small(), cluster=CLUSTER, mask_rules=(masked,)) as ui:
        await open_causes(ui)
        await ui.until(lambda: "80% of the records have the same key." in " ".join(ui.text.split()))
    async with console(small(), cluster=CLUSTER, mask_rules=(masked,), is_for_visitor=True) as ui:
        await open_causes(ui)
        await ui.until(lambda: "hot partition" in ui.text)
        assert "80%" not in ui.text


@pytest.mark.parametrize(
    ("seen_at", "expected"),
    [(7, "stuck on one record"), (6, "43 records are waiting. The diagnosis will be ready")],
)
async def test_lag_diagnosis_is_immediate_if_the_group_is_already_known_to_be_stuck(
    responses: list[GroupFacts | AdapterError], seen_at: int, expected: str
) -> None:
    responses[:] = [replace(STUCK, partitions=(replace(STUCK.partitions[0], watched_s=0.0),))]
    stalled = detail("billing", lagging(1, seen_at, 50, status=LagStatus.STALLED))
    async with console(small(), cluster=CLUSTER) as ui:
        await ui.press("6")
        ui.feed.publish(groups=view(listed("billing"), details={"billing": stalled}))
        await ui.until(lambda: "STUCK" in ui.text)
        await ui.press("W")
        await ui.until(lambda: expected in ui.text)


async def test_lag_diagnosis_shows_the_next_record_if_there_is_none_at_the_committed_offset(
    responses: list[GroupFacts | AdapterError],
) -> None:
    responses[:] = [group(part(1, end=50, committed=6, unread=unread(7, 60), seen_from=NOW - 60))]
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(
            lambda: (
                "The committed offset 6 has no record, so the next record is shown."
                in " ".join(ui.text.split())
            )
        )


async def test_lag_diagnosis_immediately_reports_an_already_detected_open_transaction(
    responses: list[GroupFacts | AdapterError],
) -> None:
    responses[:] = [
        group(part(1, end=90, committed=50, transaction=OpenTransaction(7, 50, NOW - 90), held_s=0.0))
    ]
    blocked = detail("billing", lagging(1, 50, 90, status=LagStatus.OPEN_TRANSACTION))
    async with console(small(), cluster=CLUSTER) as ui:
        ui.feed.publish(groups=view(listed("billing"), details={"billing": blocked}))
        await ui.press("6")
        await ui.press("W")
        await ui.until(lambda: "holds back 40 offsets" in " ".join(ui.text.split()))
        await ui.press("enter")
        assert ui.app.page_stack.here == Location("topic", "orders", "producers")


async def test_partitions_without_a_commit_are_named_beside_a_cause(
    responses: list[GroupFacts | AdapterError],
) -> None:
    responses[0] = replace(STUCK, unclaimed=(("orders", 4),))
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "stuck on one record" in ui.text and "orders-4" in ui.text)


async def test_advice_stays_visible_if_a_transaction_blocks_many_partitions(
    responses: list[GroupFacts | AdapterError],
) -> None:
    transaction = OpenTransaction(7, 50, NOW - 90)
    responses[:] = [
        group(*(part(n, end=90, committed=50, transaction=transaction, held_s=90.0) for n in range(20)))
    ]
    async with console(small(), cluster=CLUSTER, size=(80, 24)) as ui:
        await open_causes(ui)
        await ui.until(lambda: "holds back 40 offsets" in " ".join(ui.text.split()))


async def test_page_down_scrolls_to_the_end_of_a_very_long_command(
    responses: list[GroupFacts | AdapterError],
) -> None:
    transaction = OpenTransaction(7, 50, NOW - 90, transactional_id=f"{'ledger-writer-' * 60}the-end")
    responses[:] = [group(part(0, end=90, committed=50, transaction=transaction, held_s=90.0))]
    async with console(small(), cluster=CLUSTER, size=(80, 24)) as ui:
        await open_causes(ui)
        await ui.until(lambda: "ledger-writer" in ui.text)
        panel = ui.app.pages.view.detail_panel
        last = plain(panel.lines[-1]).strip()
        await ui.press("pagedown", "pagedown", "pagedown")
        assert panel.scroll_y == panel.max_scroll_y > 0
        assert last in ui.text
        await ui.press("pageup", "pageup", "pageup")
        assert panel.scroll_y == 0


async def test_lag_diagnosis_shows_an_unsupported_read_as_a_note(
    responses: list[GroupFacts | AdapterError],
) -> None:
    responses[0] = replace(STUCK, unknown={"history": FailureReason("no Fetch", FailureKind.UNSUPPORTED)})
    async with console(small(), cluster=CLUSTER) as ui:
        await open_causes(ui)
        await ui.until(lambda: "This server does not report: history" in ui.text)
        assert "no Fetch" not in ui.text
        assert "history unknown" not in ui.text
