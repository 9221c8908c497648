"""The records that a tail reads, compared with those that librdkafka produced."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.tail_snapshot import StopReason, TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LastRecords, Offset
from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.sample_records import write_varied_records
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.tails import TrackingProducer, Watched, as_sent, assert_same, read, whole


@pytest.mark.both_kinds
def test_tail_reads_every_record_exactly_as_produced(cluster: Sandbox, new_topic: Callable[..., str]) -> None:
    name = new_topic(4)
    sent = write_varied_records(cluster, name)
    view = read(cluster, whole(name))
    assert_same(view, sent)
    counts = view.counts
    assert view.stopped is StopReason.END
    assert (counts.seen, counts.matched, counts.shown, counts.dropped) == (len(sent),) * 3 + (0,)
    assert (counts.behind, counts.lost, counts.damaged) == (0, 0, 0)
    assert view.progress.part == 1.0
    assert view.is_complete
    assert view.partitions_read == (0, 1, 2, 3)


def test_filter_and_start_position_can_be_changed_while_a_tail_is_running(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(3)
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    for number in range(100):
        pen.write(b"c%d" % (number % 10), b'{"n": %d}' % number)
    pen.flush()
    with Watched(cluster, TailSpec(name, LastRecords(10))) as watched:
        first = watched.wait(lambda view: view.state is TailState.WAITING and view.counts.matched == 30)
        watched.tail.want(replace(watched.tail.spec, filter=parse_filter(".n >= 100", 0)))
        watched.wait(lambda view: view.filter_revision == 1 and view.counts.matched == 0)
        for number in range(100, 200):
            pen.write(b"c%d" % (number % 10), b'{"n": %d}' % number)
        pen.flush()
        view = watched.wait(lambda view: view.counts.matched == 100)
        assert view.counts.seen == 130
        watched.tail.want(replace(watched.tail.spec, filter=parse_filter("key=c3 .n < 150", 0)))
        before = sum(record.key == b"c3" for record in first.window)
        watched.wait(lambda view: view.counts.behind == 0 and view.counts.matched == 5 + before)
        around = watched.tail.around(*pen.sent[50][:2], before=3, after=2).result(SERVER_PATIENCE_S)
        place = [one for one in sorted(pen.sent) if one.partition == pen.sent[50].partition]
        at = place.index(pen.sent[50])
        assert [as_sent(record) for record in around] == place[max(0, at - 3) : at + 3]
        watched.tail.want(watched.tail.spec.beginning_at(EARLIEST))
        view = watched.wait(lambda view: view.filter_revision == 3 and view.counts.matched == 15)
        watched.tail.want(replace(watched.tail.spec, filter=parse_filter("", 0)))
        watched.tail.want(watched.tail.spec.beginning_at(Offset(0)))
        view = watched.wait(lambda view: view.filter_revision == 5 and view.counts.matched == 200)
        assert_same(view, pen.sent)
        watched.tail.stop()
        view = watched.ended()
        assert view.stopped is StopReason.INTERRUPT
        assert first.counts.shown == 30
