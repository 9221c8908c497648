"""A part of a topic's or a config's name leads to the whole name."""

import pytest

from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.tui.application.command_line import completions
from ktui.tui.views.topics.edit_config import EditConfigForm
from tests.tui.builders import kraft, topic
from tests.tui.harness import console

NAMES = ("card-authorization.v1", "card-authorization.v2", "gift-card")
CLUSTER = kraft(map(topic, NAMES))


def test_topics_complete_by_substring_only_if_none_has_the_prefix() -> None:
    for typed in ("card", "authorization"):
        assert completions(f"tail {typed}", CLUSTER, may_change=True) == [
            f"tail {name}" for name in NAMES[:2]
        ]


@pytest.mark.slow
async def test_a_tail_of_a_partial_name_lists_the_topics_that_contain_it() -> None:
    async with console(CLUSTER, size=(80, 24)) as ui:
        await ui.press("colon")
        await ui.type("tail auth")
        await ui.press("enter")
        await ui.until(lambda: [name in ui.text for name in NAMES] == [True, True, False])


async def test_the_config_form_suggests_the_config_with_the_typed_words() -> None:
    names = ("min.compaction.lag.ms", "min.insync.replicas")
    known = {name: ConfigValue(name, "1", next(iter(ConfigSource)), False, False) for name in names}
    form = EditConfigForm([ConfigOwner.topic("orders")], known, None)
    for typed, name in zip(("compaction lag", "min ISR"), names, strict=True):
        assert name in form.validation_errors({"key": typed, "value": "2"})["key"]
