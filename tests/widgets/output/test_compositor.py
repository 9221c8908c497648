"""Skipping covered widgets yields the same frames as Textual's compositor."""

import random
from unittest.mock import Mock

import pytest
from textual._compositor import Compositor
from textual.containers import Container, VerticalScroll
from textual.geometry import Region
from textual.screen import ModalScreen
from textual.widgets import Static

from ktui.widgets.output.flow_control import FlowControlledApp

pytestmark = pytest.mark.slow


def random_box(dice: random.Random, text: str) -> Static:
    box = Static(text * 200)
    box.styles.width = dice.randrange(1, 50)
    box.styles.height = dice.randrange(6)
    box.styles.offset = dice.randrange(-8, 30), dice.randrange(-4, 4)
    box.styles.background = dice.choice(("red", "blue 50%", "transparent"))
    return box


@pytest.mark.parametrize("seed", range(3))
async def test_frames_of_overlapping_and_clipped_widgets_equal_textuals(seed: int) -> None:
    dice = random.Random(seed)
    app = FlowControlledApp[None]()
    async with app.run_test(size=(40, 20)) as pilot:
        boxes = [random_box(dice, text) for text in "abc日efghij"]
        await app.mount(VerticalScroll(*boxes[:6]), Container(*boxes[6:9]), boxes[9])
        await pilot.pause()
        compositor = app.screen._compositor
        for _ in range(30):
            crop = Region(*(dice.randrange(limit) for limit in (20, 10, 21, 11)))
            is_dirty = {y for y in crop.line_range if dice.random() < 0.7}.__contains__
            assert compositor._render_chops(crop, is_dirty) == Compositor._render_chops(
                compositor, crop, is_dirty
            )


@pytest.mark.parametrize("is_dialog", [False, True])
async def test_changed_line_renders_neither_containers_nor_neighbours(
    is_dialog: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    app = FlowControlledApp[None]()
    async with app.run_test() as pilot:
        if is_dialog:
            await app.push_screen(ModalScreen())
        changed = Static("a")
        neighbour = Static("b")
        await app.mount(container := Container(changed, neighbour))
        await pilot.pause()
        renders = {
            each: Mock(wraps=each.render_lines) for each in (changed, neighbour, container, app.screen)
        }
        for widget, render in renders.items():
            monkeypatch.setattr(widget, "render_lines", render)
        changed.update("c", layout=False)
        await pilot.pause()
        assert [widget for widget, render in renders.items() if render.called] == [changed]
