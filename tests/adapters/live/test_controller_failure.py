"""The kind of the reason why the controller is unknown."""

import pytest

from ktui.adapters.cluster.events import ControllerChanged, SourceName, Stamp
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from ktui.adapters.recordings.event_codec import decode_event, encode_event


@pytest.mark.parametrize(
    ("reason", "kind", "expected"),
    [
        ("reworded", FailureKind.DENIED, (True, False)),
        ("reworded", FailureKind.UNSUPPORTED, (False, True)),
        ("needs Describe on Cluster", FailureKind.OTHER, (False, False)),
        ("needs Describe on Cluster", None, (True, False)),
        ("the server does not support DescribeQuorum", None, (False, True)),
    ],
)
def test_controller_failure_without_an_error_category_is_classified_by_its_message(
    reason: str, kind: FailureKind | None, expected: tuple[bool, bool]
) -> None:
    event = ControllerChanged(Stamp(SourceName.POLL, 1.0), None, reason, kind=kind)
    failure = SnapshotReducer().apply([decode_event(encode_event(event, []), [])]).controller_failure
    assert (failure.is_denied, failure.is_unsupported) == expected
