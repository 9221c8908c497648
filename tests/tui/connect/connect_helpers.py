"""Builds and drives the connection form."""

import time
from pathlib import Path

from textual.pilot import Pilot

from ktui.tui.cli.choose_cluster import picker_entries
from ktui.tui.connect.app import ConnectApp
from ktui.tui.connect.choices import Choice
from ktui.tui.profiles.config import read_config
from tests.support.patience import PATIENCE_S


def make_connect_app(tmp_path: Path, text: str = "") -> ConnectApp:
    file = tmp_path / "config.toml"
    file.write_text(text)
    config = read_config(file)
    return ConnectApp(list(picker_entries(config, None)), file=file, taken=frozenset(config.profiles))


def lines(app: ConnectApp) -> str:
    return "\n".join(strip.text.rstrip() for strip in app.screen._compositor.render_strips())


async def wait_for(app: ConnectApp, pilot: Pilot[Choice], part: str) -> None:
    until = time.monotonic() + PATIENCE_S
    while part not in " ".join(lines(app).replace("│", " ").split()):
        assert time.monotonic() < until, lines(app)
        await pilot.pause(0.05)
