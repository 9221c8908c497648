"""Snapshots of the main screens in every state, at three sizes. `python3 dev.py snapshots` updates them."""

import re
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Final

import pytest
from textual.strip import Strip

from ktui.tui.actions.page_stack import Location
from tests.tui.builders import NOW
from tests.tui.frames import StyleNames, frame
from tests.tui.harness import Console, console
from tests.tui.states import ALL, State

SNAPSHOT_DIRECTORY: Final = Path(__file__).with_name("snapshots")
REBUILD: Final = "rebuild"
"""The worker group that builds large lists in slices, or any list on a busy machine."""
ROUNDS: Final = 10
"""More rounds than any layout needs to settle."""


@pytest.mark.core
@pytest.mark.extended(
    only=["kraft_healthy-*", "zookeeper_healthy-*", "kraft_broker_missing-smallest", "production-smallest"]
)
@pytest.mark.extended(unless=["*-smallest", "kraft_broker_missing-all", "production-all"])
@pytest.mark.parametrize("sizes", ["smallest", "all"])
@pytest.mark.parametrize("make", ALL, ids=lambda make: make.__name__)
async def test_rendered_screens_match_their_snapshots(
    make: Callable[[], State], sizes: str, request: pytest.FixtureRequest
) -> None:
    if sizes != "all" and request.config.getoption("--renew-snapshots"):
        pytest.skip("a file holds all sizes")
    state = make()
    shown_at, left_out = (state.sizes, ()) if sizes == "all" else (state.sizes[:1], state.sizes[1:])
    seen = dict.fromkeys(state.places, "")
    async with console(size=state.sizes[0], **state.settings) as shown:
        await publish(shown, state)
        styles = StyleNames(shown.app.current_theme)
        for columns, rows in shown_at:
            await shown.pilot.resize_terminal(columns, rows)
            for place in state.places:
                strips = await render_location(shown, place)
                assert_fills_window(strips, columns, rows)
                seen[place] += f"{columns}x{rows}\n{frame(strips, styles)}\n"
    found = {str(place.screen): text for place, text in seen.items()}
    if request.config.getoption("--renew-snapshots"):
        write_snapshots(SNAPSHOT_DIRECTORY / make.__name__, found)
    compare(SNAPSHOT_DIRECTORY / make.__name__, found, left_out)


async def publish(shown: Console, state: State) -> None:
    """Publish the state through the feed and advance the clock."""
    feed = shown.feed
    feed.clocks.passed = state.now - NOW
    feed._problems.limits = state.limits
    feed.publish(
        state.snapshot,
        rates=state.rates,
        groups=state.groups,
        timeline=state.timeline,
        connectors=state.connectors,
    )
    await shown.settle()
    if state.is_paused:
        await shown.press("p")
    feed.clocks.passed += state.silent_s + (7 if state.is_paused else 0)
    shown.app.tick()


async def render_location(shown: Console, place: Location) -> list[Strip]:
    shown.app.page_stack.start(place)
    await shown.app.show_place(place)
    strips: list[Strip] = []
    for _ in range(ROUNDS):
        await shown.until(
            lambda: all(worker.is_finished for worker in shown.app.workers if worker.group == REBUILD)
        )
        await shown.settle()
        before = strips
        strips = shown.app.screen._compositor.render_strips()
        if strips == before:
            break
    return strips


def assert_fills_window(strips: list[Strip], columns: int, rows: int) -> None:
    """Assert that every line is exactly as wide as the window."""
    assert len(strips) == rows
    assert {strip.cell_length for strip in strips} == {columns}


def write_snapshots(directory: Path, found: dict[str, str]) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    for left_over in set(saved_snapshot_names(directory)) - set(found):
        (directory / f"{left_over}.txt").unlink()
    for name, text in found.items():
        (directory / f"{name}.txt").write_text(text, encoding="utf-8")


def compare(directory: Path, found: dict[str, str], left_out: Sequence[tuple[int, int]]) -> None:
    assert set(found) == set(saved_snapshot_names(directory)), f"{directory}: see python3 dev.py snapshots"
    for name, text in found.items():
        file = directory / f"{name}.txt"
        expected = file.read_text(encoding="utf-8")
        for columns, rows in left_out:
            expected = re.split(f"(?m)^{columns}x{rows}$", expected)[0]
        assert text == expected, f"{file}: if it ought to, run python3 dev.py snapshots"


def saved_snapshot_names(directory: Path) -> Iterator[str]:
    return (file.stem for file in directory.glob("*.txt"))


def test_snapshot_directories_correspond_exactly_to_the_tested_scenarios() -> None:
    assert {directory.name for directory in SNAPSHOT_DIRECTORY.iterdir()} == {make.__name__ for make in ALL}
