"""Tests for the problems that `ktui tail -f` reports while it runs."""

import asyncio
from dataclasses import replace

import pytest

from ktui.adapters.records.reading.start import stream_tail
from ktui.adapters.records.tail_snapshot import (
    Bottleneck,
    PartitionPosition,
    StopReason,
    TailCounts,
    TailProgress,
    TailSnapshot,
)
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from ktui.tui.cli.records.tail_notes import LiveNotes
from ktui.tui.cli.records.tail_runner import SearchProgress, _print_summary
from ktui.tui.views.records.tail.lines import footnote_lines
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.virtual_time import run_virtual

HEALTHY = TailSnapshot(TailSpec("orders"))
FAILING = replace(HEALTHY, places=[PartitionPosition(2, 0, 0, 0, is_read=True, blocked_reason="refused")])


def test_tail_reports_each_notice_only_once() -> None:
    notes = LiveNotes()
    view = replace(HEALTHY, notes=("expired",))
    assert [notes.take(view, now) for now in (0, 1)] == [["expired"], []]


def test_tail_prints_one_notice_when_a_partition_stays_unreadable_and_one_on_recovery() -> None:
    notes = LiveNotes()
    assert notes.take(FAILING, 0) == []
    assert "orders-2: refused" in notes.take(FAILING, 5)[0]
    assert notes.take(FAILING, 6) == []
    assert "resumed" in notes.take(HEALTHY, 7)[0]
    assert notes.take(HEALTHY, 8) == []


def test_tail_does_not_announce_a_recovery_after_a_fatal_error() -> None:
    notes = LiveNotes()
    notes.take(FAILING, 0)
    assert notes.take(FAILING, 5)
    assert notes.take(replace(FAILING, stopped=StopReason.FAILED), 6) == []


def test_tail_prints_notices_that_differ_only_in_numbers_at_most_once_a_minute() -> None:
    notes = LiveNotes()
    taken = [notes.take(replace(HEALTHY, notes=(f"throttled {now}s",)), now) for now in (1, 2.5, 70)]
    assert taken == [["throttled 1s"], [], ["throttled 70s"]]


def test_tail_warns_about_an_open_transaction_only_if_the_last_stable_offset_is_stuck() -> None:
    def blocked_at(offset: int) -> TailSnapshot:
        place = PartitionPosition(2, 0, offset, offset, is_read=True, held_back=4)
        return replace(HEALTHY, places=[place], counts=TailCounts(held_back=4))

    notes = LiveNotes()
    taken = [notes.take(blocked_at(offset), now) for offset, now in ((1, 0), (2, 40), (2, 80), (2, 120))]
    assert [len(messages) for messages in taken] == [0, 0, 1, 0]
    assert "partition 2" in taken[2][0]


def test_tail_reports_a_second_unreadable_partition_while_the_first_is_still_unreadable() -> None:
    notes = LiveNotes()
    both = replace(
        FAILING, places=[*FAILING.places, PartitionPosition(3, 0, 0, 0, True, blocked_reason="refused")]
    )
    views = [FAILING, FAILING, both, FAILING, both, both, both, FAILING, both, both]
    taken = [" ".join(notes.take(view, 5 * step)) for step, view in enumerate(views)]
    reported = {step: text.split()[3] for step, text in enumerate(taken) if text}
    assert reported == {1: "orders-2:", 5: "orders-3:", 9: "orders-3:"}


@pytest.mark.slow
def test_tail_summary_does_not_repeat_an_earlier_notice(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    async def run() -> None:
        cluster = TwoBrokerCluster()
        progress = SearchProgress(is_wanted=True)
        (log,) = cluster.create("t")
        log.append([(b"k", b"v")] * 3)
        log.append([(b"k", b"v")] * 3)
        async with stream_tail(cluster, TailSpec("t")) as (engine, _), progress.track(engine):
            await asyncio.sleep(2)
            log.batches.pop()
            await asyncio.sleep(5)
            engine.state.note("Not printed yet.")
        _print_summary(engine.state.view(), StopReason.INTERRUPT, as_json=False, printed=progress.printed)

    run_virtual(run(), monkeypatch)
    errors = capsys.readouterr().err
    assert (errors.count("truncated to offset 3"), errors.count("Not printed yet.")) == (1, 1)


def behind(bottleneck: Bottleneck | None, seconds_left: float = 80) -> TailSnapshot:
    counts = TailCounts(behind=800_000, bytes_per_s=3e6, records_per_s=3_000, bottleneck=bottleneck)
    return replace(HEALTHY, counts=counts, progress=TailProgress(0, 800_000, seconds_left))


@pytest.mark.parametrize(
    ("bottleneck", "cause"),
    [
        (Bottleneck.RATE_LIMIT, "the rate limit is 10 MB/s. Raise it with --max-bytes-per-second."),
        (Bottleneck.QUOTA, "the brokers' quota limits the read rate."),
        (Bottleneck.OUTPUT, "the output is slower than the topic."),
        (None, "the network or the CPU limits reading to 3.0 MB/s."),
    ],
)
def test_tail_reports_a_lasting_backlog_each_minute_and_then_its_end(bottleneck, cause) -> None:
    notes = LiveNotes()
    message = f"The tail is 800,000 records behind: {cause}"
    assert [notes.take(behind(bottleneck), now) for now in (0, 4, 30, 70)] == [[], [message], [], [message]]
    assert notes.take(behind(bottleneck, seconds_left=1), 71) == []
    assert [notes.take(HEALTHY, now) for now in (72, 73)] == [["The tail has caught up."], []]


def test_short_backlog_is_not_reported() -> None:
    notes = LiveNotes()
    views = [behind(None), HEALTHY, behind(None), behind(None, seconds_left=1), behind(None, seconds_left=1)]
    assert not any(notes.take(view, 5 * step) for step, view in enumerate(views))


@pytest.mark.slow
async def test_rate_limit_is_named_as_the_cause_of_a_backlog_in_the_console_too() -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("orders")
    for _ in range(100):
        log.append([(None, bytes(10_000))])
    async with stream_tail(cluster, TailSpec("orders", EARLIEST, bytes_per_s=20_000)) as (engine, _):
        await asyncio.sleep(4)
        (line,) = footnote_lines(engine.view, None)
    assert line[0].text.endswith("records behind: the rate limit is 0.02 MB/s. Raise it with :rate-limit.")
