"""Adding and removing voters in the console."""

from dataclasses import replace
from pathlib import Path
from uuid import UUID

import pytest

from ktui.adapters.cluster.model import Quorum
from ktui.adapters.cluster.topic_ids import topic_id_text
from tests.adapters.changes.scenarios import with_quorum
from tests.support.broker_faults import NEW_DISK, OLD_DISK, cluster, replaced_voter, replica
from tests.tui.harness import console
from tests.tui.views.administration import SNAPSHOT, Stage, opened

pytestmark = pytest.mark.slow


async def test_voters_can_be_removed_and_added_from_the_quorum_screen(
    tmp_path: Path,
) -> None:
    stage = Stage(tmp_path)
    kafka = with_quorum(stage.kafka)
    voters = tuple(replica(node, topic_id_text(UUID(int=node).bytes)) for node in sorted(kafka.voters))
    async with console(replace(SNAPSHOT, quorum=Quorum(101, 7, 50, voters, ())), cluster=stage.cluster) as ui:
        await ui.press("9", "down", "colon")
        await ui.type("delete-voter")
        await opened(ui, "enter")
        await ui.until(lambda: "101, 102, 103 → 101, 103" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Removed controller 102" in ui.text)

        await ui.press("colon")
        await ui.type("add-voter 104")
        await opened(ui, "enter")
        await ui.press("ctrl+s")
        await ui.until(lambda: "CONTROLLER://127.0.0.1:9104" in ui.text)
        await ui.type("yes")
        await ui.press("enter")
        await ui.until(lambda: "Added controller 104" in ui.text)

    assert kafka.voters == {101, 103, 104}


async def test_quorum_screen_shows_directory_ids_if_a_node_is_listed_twice() -> None:
    async with console(cluster(), size=(80, 24)) as ui:
        await ui.press("9")
        assert "DIRECTORY ID" not in ui.text

        ui.feed.publish(snapshot=replaced_voter())
        await ui.until(lambda: "DIRECTORY ID" in ui.text)

        rows = [line.split() for line in ui.text.splitlines()]
        disks = [(row[1], row[-1]) for row in rows if row[:1] == ["103"]]
        assert disks == [("voter", OLD_DISK), ("observer", NEW_DISK)]
        assert "remove voter" not in ui.text
