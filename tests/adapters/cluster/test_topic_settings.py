"""`TopicSettings` alone decides whether a topic is compacted or tiered."""

import re
from pathlib import Path

import pytest

from ktui.adapters.client.protocol.topic_settings import topic_settings

ROOT = Path(__file__).parents[3]


@pytest.mark.parametrize(
    ("policy", "expected"),
    [
        (None, (None, None, False)),
        ("", (False, False, False)),
        ("delete", (False, True, False)),
        ("compact", (True, False, True)),
        ("delete, compact", (True, True, False)),
    ],
)
def test_cleanup_policy_decides_compaction_and_retention(policy: str | None, expected: object) -> None:
    settings = topic_settings({} if policy is None else {"cleanup.policy": policy})
    assert (settings.is_compacted, settings.has_retention, settings.is_only_compacted) == expected


@pytest.mark.slow
def test_no_other_module_interprets_these_configs() -> None:
    rule = re.compile(
        r'"(compact|delete)" (not )?in |"(remote\.storage|confluent\.tier)\.enable"|\nINTERNAL_TOPICS'
    )
    files = (file for package in ("adapters", "tui") for file in (ROOT / package).rglob("*.py"))
    assert {file.relative_to(ROOT).as_posix() for file in files if rule.search(file.read_text())} == {
        "adapters/cluster/topics.py",
        "adapters/cluster/topic_names.py",
        "adapters/client/protocol/topic_settings.py",
        "adapters/client/requests/topic_defaults.py",  # The default of the config.
        "adapters/changes/topics/config_risks.py",  # The risk of changing the config, not its meaning.
    }
