import re
from pathlib import Path

import pytest

from ktui.adapters.cluster.events import BrokersChanged, ControllerChanged, SourceName, Stamp
from ktui.adapters.cluster.model import Controller
from ktui.adapters.recordings.documents import SourceHealth
from tests.adapters.cluster.clusters import broker
from tests.adapters.recordings.studio import Studio
from tests.tui.harness import Console
from tests.tui.views.replay_console import replay, wait_for_header

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Record 20 quiet seconds, then broker 2 leaving at 22:13:40 and returning 30 s later."""
    made = tmp_path_factory.mktemp("replay") / "made-up.ktui"
    studio = Studio(made, name="made-up")
    elected = ControllerChanged(Stamp(SourceName.POLL, studio.now), Controller(101, 1, "quorum"))
    studio.reducer.apply([*studio.first_batch, elected])
    studio.recorder.tick(SourceHealth(0.1))
    for second in range(80):
        ids = (1, 3) if 20 <= second < 50 else (1, 2, 3)
        studio.now += 1
        event = BrokersChanged(Stamp(SourceName.POLL, studio.now), tuple(map(broker, ids)))
        studio.reducer.apply([event])
        studio.recorder.events([event])
        studio.recorder.rates(studio.rates.tick({"topic-1": [second, 2 * second], "topic-2": [9]}))
        studio.recorder.tick(SourceHealth(0.1))
    studio.recorder.close()
    return made


async def test_topic_review_is_refused_in_a_replay(path: Path) -> None:
    async with replay(path) as console:
        await console.command("review")
        await console.until(lambda: "Not available in a replay." in console.text)
        assert "Reviewing" not in console.text


async def test_header_shows_the_replay_time_and_playback_state(path: Path) -> None:
    async with replay(path) as console:
        await wait_for_header(console, "REPLAY 22:13:20Z PAUSED")
        assert "made-up" in console.header
        assert "read-only" not in console.header
        await console.press("p")
        await console.until(lambda: "PAUSED" not in console.header)
        assert "REPLAY 22:13:2" in console.header
        await console.press(">", ">")
        await wait_for_header(console, "4x")
        await console.press("p")
        await wait_for_header(console, "PAUSED")


async def test_playback_position_can_be_moved_forward_and_back_from_the_keyboard(path: Path) -> None:
    async with replay(path) as console:
        await console.press("!")
        await wait_for_header(console, "broker 2 is down")
        await wait_for_header(console, "REPLAY 22:13:41Z PAUSED")
        await console.press("2")
        assert "down 0s" in console.line_with("host2")
        await console.press("right", "right")
        await wait_for_header(console, "REPLAY 22:14:01Z PAUSED")
        await console.until(lambda: "down 20s" in console.text)
        await console.press(".")
        await wait_for_header(console, "REPLAY 22:14:11Z PAUSED")
        assert "MISSING" not in console.header
        await console.press(",")
        await wait_for_header(console, "REPLAY 22:13:41Z PAUSED")
        await console.press("left")
        await wait_for_header(console, "REPLAY 22:13:31Z PAUSED")


async def test_seek_command_jumps_to_a_time_and_refuses_invalid_ones(path: Path) -> None:
    async with replay(path) as console:
        for text, shown in (("22:13:49", "22:13:49Z"), ("end", "22:14:40Z END"), ("start", "22:13:20Z")):
            await console.press("colon")
            await console.type(f"seek {text}")
            await console.press("enter")
            await wait_for_header(console, f"REPLAY {shown}")
        await console.press("colon")
        await console.type("seek 02:14")
        await console.press("enter")
        await console.until(
            lambda: any(
                "is before the start of the recording" in each.message for each in console.app._notifications
            )
        )
        await console.press("colon")
        await console.type("seek never")
        await console.press("enter")
        await console.until(lambda: "is not a valid time" in console.text)


async def test_replay_offers_only_the_commands_that_work_without_a_live_cluster(path: Path) -> None:
    async with replay(path) as console:
        offered = console.app.dispatch.offered()
        assert {"next-problem", "step", "step-back", "pause", "slower", "faster", "seek"} <= offered
        assert not {"create", "delete", "refresh", "lock"} & offered
        assert "! next problem" in console.keys
        await console.pilot.resize_terminal(200, 24)
        await console.until(lambda: "9 Quorum" in console.text)
        assert "Groups" not in console.text
        assert "Tail" not in console.text
        await console.press("colon")
        await console.type("create")
        await console.press("enter")
        await console.until(lambda: "Not available in a replay" in console.text)
        await console.press("question_mark")
        assert "Cluster changes" not in console.text
        await console.press("G")
        assert "\nReplay\n" in "\n".join(_help(console))


async def test_config_tab_in_a_replay_says_that_topic_configs_are_not_recorded(path: Path) -> None:
    async with replay(path, first_screen="topics") as console:
        await console.press("d")
        await console.until(lambda: "is not recorded" in console.text)


def _help(console: Console) -> list[str]:
    from ktui.tui.views.help.view import help_lines
    from ktui.widgets.text.cells import plain

    return [plain(line) for line in help_lines(console.app.dispatch.offered(), {}, is_replay=True)]


async def test_replay_sparklines_and_charts_show_the_recorded_rates(path: Path) -> None:
    async with replay(path, first_screen="topics") as console:
        await console.press("colon")
        await console.type("seek 22:14:10")
        await console.press("enter")
        await wait_for_header(console, "REPLAY 22:14:10Z")
        assert re.search(r"3\.0 +[▁▂▃▄▅▆▇█]{7,8}", console.line_with("topic-1"))
        await console.press("colon")
        await console.type("chart topic-1")
        await console.press("enter")
        await console.until(lambda: "22:09:10 to 22:14:10 UTC" in console.text)
        assert "topic-1 3.0" in console.text


async def test_live_console_offers_no_replay_shortcuts() -> None:
    from tests.tui.harness import console as live

    async with live() as console:
        offered = console.app.dispatch.offered()
        assert not {"next-problem", "step", "step-back", "skip-forward", "seek"} & offered
        assert "refresh" in offered
        await console.press("colon")
        await console.type("seek end")
        await console.press("enter")
        await console.until(lambda: "No recording of" in console.text)
