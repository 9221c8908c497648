"""The lines on a topic's page that say who uses the topic."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.polling import topic_details
from ktui.adapters.topics.users.model import Check, Gap, Role, TopicUser, TopicUsers, UserKind
from ktui.tui.actions.page_stack import Location, ScreenName
from tests.tui.builders import small
from tests.tui.harness import console
from tests.tui.views.read_stubs import stub_topic_details


@pytest.mark.slow
async def test_topic_page_does_not_show_the_clients_of_the_previously_opened_topic(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    snapshot = small()
    other = next(topic.name for topic in snapshot.topics if topic.name != "orders")
    users = (
        TopicUser(UserKind.MIRROR_MAKER, Role.PRODUCER, "eu", "the topic's name", is_guess=True),
        TopicUser(UserKind.SHARE_GROUP, Role.CONSUMER, "workers", "committed offsets"),
    )
    found = {"orders": TopicUsers(users, (Gap(Check.CONNECTORS, "refused"),)), other: TopicUsers()}
    monkeypatch.setattr(
        "ktui.tui.views.topics.page.users_note.find_topic_users", AsyncMock(return_value=found)
    )
    stub_topic_details(monkeypatch, AsyncMock(return_value=topic_details.TopicDetails()))
    async with console(snapshot, cluster=SimpleNamespace(pool=None, target=None)) as ui:
        await ui.app.show_place(Location(ScreenName.TOPIC, "orders"))
        await ui.until(lambda: "not checked: connectors (refused)" in ui.text)
        assert "written by MirrorMaker from eu (a guess)   read by share group workers" in ui.text
        await ui.app.show_place(Location(ScreenName.TOPIC, other))
        await ui.until(lambda: other in ui.text)
        assert "MirrorMaker" not in ui.text
        assert "not checked" not in ui.text
