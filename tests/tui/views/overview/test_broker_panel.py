from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import DiskSizes, LogDirUsage
from ktui.tui.views.overview.broker_panel import broker_panel
from ktui.tui.views.overview.facts import OverviewFacts
from ktui.widgets.text.cells import Tone, plain
from tests.tui.builders import NOW, small


@pytest.mark.parametrize("width", [34, 60])
def test_only_the_broker_with_a_failed_log_directory_is_critical(width: int) -> None:
    sizes = DiskSizes(1, {}, {1: (LogDirUsage("/a", "KafkaStorageException", None, None),)})
    rows = broker_panel(OverviewFacts(replace(small(), sizes=sizes), NOW), width, 3).rows
    assert [row.line[0].tone is Tone.BAD for row in rows] == [True, False, False]
    assert "log dir failed" in plain(rows[0].line)
