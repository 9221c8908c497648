"""The newest records below the topic list: read for the selected topic, masked, and subject to the gate."""

import pytest

from ktui.adapters.client.connections.gate.activity import current_activity
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.records.reading import newest
from ktui.tui.views import last_writes
from tests.tui.builders import small
from tests.tui.harness import console
from tests.tui.scripted_tail import record

MASKS = (MaskRule("orders", ".card"),)
CLUSTER = type("Cluster", (), {"pool": None})()


@pytest.fixture
def requested_topics(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    names: list[str] = []

    async def read(_: object, topic: Topic, before: object) -> newest.RecentRecords:
        assert current_activity() is not None
        names.append(topic.name)
        if topic.name == "payments":
            raise AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "needs Read on topic payments")
        return newest.RecentRecords((record(7, b"c42", b'{"card":"4711-0815","status":"paid"}'),), left_out=2)

    monkeypatch.setattr("ktui.tui.views.topics.newest_records.fetch_recent_records", read)
    monkeypatch.setattr(last_writes.LastWriteReader, "poll", lambda *_: None)
    return names


@pytest.mark.slow
@pytest.mark.parametrize("size", [(80, 24), (160, 45)])
async def test_record_preview_skips_topics_that_the_cursor_only_passes_over(
    requested_topics: list[str], size: tuple[int, int]
) -> None:
    async with console(small(), size=size, cluster=CLUSTER, mask_rules=MASKS) as ui:
        await ui.press("3")
        for _ in range(2):
            await ui.pass_time(0.4)
            await ui.press("down")
        await ui.pass_time(1)
        await ui.until(lambda: "c42" in ui.text)
        assert requested_topics == ["orders"]
        assert "from 4 of 6 partitions" in ui.text
        assert "card" in ui.text
        assert "4711" not in ui.text
        await ui.press("down")
        assert "c42" not in ui.text
        await ui.pass_time(1)
        await ui.until(lambda: "unavailable: " in ui.text)
        assert requested_topics == ["orders", "payments"]
