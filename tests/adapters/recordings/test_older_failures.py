"""Failures that were recorded without a kind get one from their message."""

import pytest

from ktui.adapters.cluster.events import ControllerChanged, SourceName, SourceState, Stamp
from ktui.adapters.cluster.model import NO_ZOOKEEPER
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.recordings.event_codec import decode_event, encode_event

STAMP = Stamp(SourceName.POLL, 1.0)


def replayed_kind(event: SourceState | ControllerChanged) -> FailureKind | None:
    return decode_event(encode_event(event, []), []).kind


@pytest.mark.parametrize(
    ("reason", "kind"),
    [
        ("needs Describe on Cluster", FailureKind.DENIED),
        ("not authorized for this operation on the topic", FailureKind.DENIED),
        ("the server does not support DescribeLogDirs", FailureKind.UNSUPPORTED),
        ("2 topics: the server does not report this setting", FailureKind.UNSUPPORTED),
        ("the brokers do not report whether the cluster uses KRaft or ZooKeeper", FailureKind.UNSUPPORTED),
        ("b:9092: connect: connection refused", None),
        (None, None),
    ],
)
def test_recorded_message_without_a_kind_is_classified(reason: str | None, kind: FailureKind | None) -> None:
    assert replayed_kind(SourceState(STAMP, "log dirs", "broker 1", reason)) is kind
    assert replayed_kind(ControllerChanged(STAMP, None, reason)) is kind


def test_recorded_refusal_of_zookeeper_is_classified() -> None:
    event = SourceState(STAMP, *NO_ZOOKEEPER, "z:2181: connect: connection refused", blocks=True)
    assert replayed_kind(event) is FailureKind.REFUSED


def test_recorded_kind_is_kept_whatever_the_message_says() -> None:
    event = ControllerChanged(STAMP, None, "needs Describe on Cluster", kind=FailureKind.OTHER)
    assert replayed_kind(event) is FailureKind.OTHER
