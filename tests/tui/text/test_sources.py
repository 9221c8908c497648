from dataclasses import replace

from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from ktui.adapters.common.errors import FailureKind
from ktui.tui.cli.status.text import status_lines
from ktui.tui.views.overview.broker_panel import broker_panel
from ktui.tui.views.overview.facts import OverviewFacts
from ktui.tui.views.overview.view import OverviewView
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW, small

FOLLOWED = "Source      metadata log (requires ClusterAction, which allows impersonation)"
POLLING_FALLBACK = "Source      broker polling (the metadata log cannot be read)"


def lines_of(snapshot: ClusterSnapshot, *, is_replay: bool = False) -> set[str]:
    printed = set(status_lines(snapshot, limit=1, is_replay=is_replay))
    lines = {line.removeprefix("Source      ") for line in printed if "Source " in line}
    if FOLLOWED in printed:  # The Overview leaves the permission to its help.
        lines = {"the metadata log"}
        assert "ClusterAction" in dict(OverviewView.ABOUT.words)["Metadata log"]
    panel = broker_panel(OverviewFacts(snapshot, NOW, is_replay=is_replay), 60, 20)
    shown = (plain(row.line) for row in panel.rows)
    assert {line.removeprefix("Source  ") for line in shown if line.startswith("Source")} == lines
    return printed


def test_metadata_source_line_is_omitted_if_ktui_only_polls_the_brokers() -> None:
    assert not any("Source " in line for line in lines_of(small()))


def test_metadata_log_is_displayed_as_the_data_source_along_with_the_required_permission() -> None:
    followed = replace(small(), sources=("metadata-log", "poll"))
    assert FOLLOWED in lines_of(followed)
    assert len(FOLLOWED) <= 80


def test_metadata_source_line_in_a_replay_does_not_mention_permissions() -> None:
    played = replace(small(), sources=("metadata-log",))
    assert "Source      the metadata log" in lines_of(played, is_replay=True)


def test_metadata_source_line_shows_broker_polling_if_the_metadata_log_is_unreadable() -> None:
    fault = ReadFailure(
        "metadata log", "controllers", "needs ClusterAction", NOW, blocks=True, kind=FailureKind.DENIED
    )
    for sources in (("poll",), ("metadata-log", "poll")):
        assert POLLING_FALLBACK in lines_of(replace(small(), sources=sources, faults=(fault,)))
