"""What a check reports if MirrorMaker's task states cannot be read."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from ktui.adapters._mirror import evidence
from ktui.adapters._topic_diff.unchecked import Unchecked
from ktui.adapters.common.errors import AdapterError, FailureKind
from tests.tui.builders import kraft, topic


@pytest.mark.parametrize(("kind", "failed_checks"), [(FailureKind.DENIED, 0), (FailureKind.OTHER, 1)])
async def test_unreadable_task_states_are_unknown_and_fail_the_check_unless_denied(
    kind, failed_checks, monkeypatch
):
    async def read_failures(*_: object) -> None:
        error = AdapterError("unreadable")
        error.kind = kind
        raise error

    monkeypatch.setattr(evidence, "read_failures", read_failures)
    side = SimpleNamespace(name="b", client=None, topics=kraft([topic("mm2-status.a.internal")]).topics)
    unchecked = Unchecked()
    found = await evidence.EvidenceReader().read(side, unchecked, is_target=True)
    assert found.incoming["a"].are_tasks_unreadable
    assert len(unchecked.lines()) == failed_checks
