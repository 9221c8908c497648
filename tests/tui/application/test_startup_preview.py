from dataclasses import replace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.application import startup_preview
from ktui.tui.application.startup_preview import StartupPreview
from ktui.tui.text.header import HeaderContext, age_line
from ktui.tui.tty.charset import Charset
from tests.support.programs.emulator import Emulator
from tests.tui.builders import NOW, kraft, partition, small, topic, without_broker_2
from tests.tui.harness import console

SIZES = [(80, 24), (120, 40), (160, 45)]


@pytest.fixture
def drawn(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    texts: list[str] = []
    monkeypatch.setattr(startup_preview, "draw", texts.append)
    return texts


def show_preview(
    snapshot: ClusterSnapshot, size: tuple[int, int], *, has_topics: bool = True, has_colours: bool = True
) -> None:
    around = HeaderContext("local", age=age_line(0.0, 1.0))
    StartupPreview(around, size, has_topics=has_topics, has_colours=has_colours).take(
        ClusterState(snapshot, problems=ProblemDetector().check(snapshot, now=NOW))
    )


def shown(text: str, size: tuple[int, int]) -> list[str]:
    emulator = Emulator(*size)
    emulator.feed(text.encode())
    return [line.rstrip() for line in emulator.lines]


@pytest.mark.slow
@pytest.mark.extended(unless=["*size0", "*missing-size2"])
@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize(
    "snapshot", [small(), without_broker_2(small())], ids=["healthy", "a broker missing"]
)
async def test_preview_drawn_during_startup_has_the_same_header_and_rows_as_the_topics_screen(
    drawn: list[str], snapshot: ClusterSnapshot, size: tuple[int, int]
) -> None:
    show_preview(snapshot, size)
    early = shown(drawn[0], size)
    async with console(snapshot, size=size, first_screen="topics") as ui:
        later = ui.lines
    assert early[0] == later[0]
    assert later[2].startswith(early[2])
    assert early[3] == later[3]
    assert sum(not topic.is_internal for topic in snapshot.topics) == 4
    assert early[4:8] == later[4:8]


def test_startup_preview_does_not_count_an_isolated_broker_as_up(drawn: list[str]) -> None:
    rows = [partition(0, (1, 2, 3), (1,)), partition(1, (2, 3, 1), (2, 3)), partition(2, (3, 1, 2), (3, 2))]
    show_preview(kraft([topic("orders", rows)]), (120, 40))
    assert "2/3 brokers" in shown(drawn[0], (120, 40))[0]


def test_startup_preview_shows_only_the_header_unless_ktui_opens_on_the_topics_screen(
    drawn: list[str],
) -> None:
    show_preview(small(), (80, 24), has_topics=False)
    lines = shown(drawn[0], (80, 24))
    assert "OK" in lines[0]
    assert not any(lines[1:])


def test_startup_preview_is_drawn_exactly_once_after_the_broker_list_has_loaded(drawn: list[str]) -> None:
    preview = StartupPreview(HeaderContext("local"), (80, 24), has_topics=True, has_colours=True)
    preview.take(ClusterState())
    preview.take(ClusterState(replace(small(), brokers_loaded=False)))
    assert drawn == []
    preview.take(ClusterState(small()))
    preview.take(ClusterState(without_broker_2(small())))
    assert len(drawn) == 1


def test_the_startup_preview_has_no_colours_when_they_are_disabled(drawn: list[str]) -> None:
    show_preview(without_broker_2(small()), (80, 24), has_colours=False)
    assert "\x1b[1;3" not in drawn[0]


def test_there_is_no_startup_preview_on_an_ascii_terminal() -> None:
    made = startup_preview.create_startup_preview(
        ConnectionConfig(), "local", Charset.ASCII, is_locked=False, has_topics=True
    )
    assert made is None
