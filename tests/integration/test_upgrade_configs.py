"""Compares the upgrade check with Kafka itself, over server configs that are generated from Kafka's definitions.

ktui judges the DescribeConfigs response that Kafka 3.9 gives for each file. It must block exactly the files that the
target release's `KafkaConfig` rejects.
"""

import shutil
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.client.requests.config_values import ConfigSynonym, ConfigValue, decode_config_source
from ktui.adapters.upgrades.findings import FindingSeverity
from ktui.adapters.upgrades.route import Step
from tests.adapters.upgrades.builders import facts, node, report
from tests.support.kafka_config import MINIMAL_FILES, edge_settings, probe

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.kraft,
    pytest.mark.timeout(900),
    pytest.mark.skipif(shutil.which("javac") is None, reason="needs a JDK"),
]

Case = tuple[str, str, str]
"""A node's role, and the key and value that its minimal file gains."""

BEYOND_KAFKA_CONFIG = {"oauth-claims", "delegation-token-key"}
"""The blockers for failures that come only after the file is validated."""
KNOWN_MISSES = {"4.1": {("broker", "controller.listener.names", "CONTROLLER, CONTROLLER")}}
"""Only 4.1 crashes on this duplicate."""


def files(cases: list[Case]) -> list[dict[str, str]]:
    return [{**MINIMAL_FILES[role], key: value} for role, key, value in cases]


@pytest.fixture(scope="module")
def accepted() -> dict[Case, Any]:
    """Return the described configs of each generated file that Kafka 3.9 accepts."""
    old = probe("3.9", "definitions")
    names = {definition["name"] for definition in old}
    definitions = old + [
        definition for definition in probe("4.4", "definitions") if definition["name"] in names
    ]
    cases = [
        (role, *setting)
        for role, file in MINIMAL_FILES.items()
        for setting in edge_settings(definitions, file)
    ]
    results = zip(cases, probe("3.9", "describe", files(cases)), strict=True)
    return {case: result["configs"] for case, result in results if "error" not in result}


def config_value(entry: Any) -> ConfigValue:
    source = decode_config_source(entry["configSource"])
    synonyms = (
        ConfigSynonym(one["name"], one["value"], decode_config_source(one["source"]))
        for one in entry["synonyms"]
    )
    return ConfigValue(
        entry["name"],
        entry["value"],
        source,
        entry["isSensitive"],
        entry["readOnly"],
        synonyms=tuple(synonyms),
    )


def is_blocked(role: str, entries: Any, target: str) -> bool:
    nodes = {"broker": node(1), "controller": node(101)}
    nodes[role] = replace(nodes[role], configs={entry["name"]: config_value(entry) for entry in entries})
    blockers = report(facts(*nodes.values()), target).with_severity(FindingSeverity.BLOCKER)
    return any(one.step is Step.UPGRADE_NODES and one.id not in BEYOND_KAFKA_CONFIG for one in blockers)


@pytest.mark.parametrize("target", ["4.0", "4.1", "4.4"])
def test_upgrade_check_blocks_the_configs_that_kafka_rejects_except_for_known_misses(
    accepted: dict[Case, Any], target: str
) -> None:
    results = zip(accepted, probe(target, "validate", files([*accepted])), strict=True)
    rejected = {case for case, result in results if "error" in result}
    blocked = {case for case, entries in accepted.items() if is_blocked(case[0], entries, target)}
    assert len(accepted) > 3_000 > len(rejected) > 40
    assert (rejected - blocked, blocked - rejected) == (KNOWN_MISSES.get(target, set()), set())
