"""`ktui demo` shows its incident to whoever only watches."""

from __future__ import annotations

from pathlib import Path

from ktui.adapters import recordings
from ktui.adapters.recordings.player import Player, problem_keys
from ktui.adapters.recordings.recording import Recording
from ktui.tui.cli.recordings.replay import LEAD_S, seek_before_first_problem
from tests.tui.views.test_replay import replay

DEMO = Path(recordings.__file__).with_name("demo.ktui")


def test_the_incident_begins_a_few_seconds_after_the_demo() -> None:
    player = Player(Recording(DEMO))
    seek_before_first_problem(player)
    assert not problem_keys(player.snapshot)
    player.play_until(player.at + LEAD_S + 1)
    assert any(trouble.startswith("broker 2") for trouble in problem_keys(player.snapshot))


async def test_the_hint_follows_the_incident_and_its_keys_lead_to_the_problem() -> None:
    async with replay(DEMO, is_demo=True) as ui:
        player = ui.app.state.player
        assert player is not None

        async def hint_at(second: int, hint: str) -> None:
            player.seek(player.playing.begins_at + second)
            await ui.until(lambda: hint in ui.lines[-2])

        await hint_at(30, "about to begin")
        await hint_at(55, "A broker is down. Press 5")
        await hint_at(75, "A consumer group is stuck. Press 6")
        await ui.press("6")
        await ui.until(lambda: "Press enter for its partitions" in ui.lines[-2])
        assert "billing" in ui.line_with("STUCK")
        await hint_at(95, "A connector has failed. Press 0")
        await ui.press("0", "enter")
        await ui.until(lambda: "Unrecognized token 'order'" in ui.text and "Press esc" in ui.lines[-2])
        await ui.press("1")
        await hint_at(180, "Everything has recovered. Press 7")
