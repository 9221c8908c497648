"""`enter` on a config shows its documentation and where its value comes from."""

from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.client.requests.config_values import (
    ConfigSource,
    ConfigSynonym,
    ConfigValue,
    effective_variant,
)
from ktui.tui.dialogs.config_details import config_detail_lines
from ktui.tui.text.setting_rows import value_text
from ktui.tui.views.brokers.settings_rows import rows
from ktui.widgets.text.cells import plain
from tests.tui.harness import console
from tests.tui.views.administration import SNAPSHOT, Stage

UNSET = ConfigValue("log.retention.ms", None, ConfigSource.DEFAULT, False, False)


def details(value: ConfigValue) -> list[str]:
    return [" ".join(plain(line).split()) for line in config_detail_lines(value, value)]


def test_unset_config_is_displayed_differently_from_a_config_with_an_unknown_value() -> None:
    assert value_text(UNSET) == "(not set)"
    assert value_text(replace(UNSET, source=ConfigSource.UNKNOWN)) == "?"


def test_config_details_list_the_value_in_effect_before_the_overridden_default() -> None:
    synonyms = (
        ConfigSynonym("log.retention.hours", "48", ConfigSource.STATIC),
        ConfigSynonym("log.retention.hours", "168", ConfigSource.DEFAULT),
    )
    lines = details(replace(UNSET, synonyms=synonyms, documentation="Keep <code>a &lt; b</code>.<p>Or not."))
    assert lines[-4:] == [
        "server.properties log.retention.hours = 48 in effect",
        "default log.retention.hours = 168",
        "",
        "Keep a < b. Or not.",
    ]


def test_log_retention_hours_is_marked_as_overridden_if_log_retention_ms_is_set() -> None:
    hours = ConfigValue("log.retention.hours", "168", ConfigSource.DEFAULT, False, True)

    def sources(*values: ConfigValue) -> dict[object, str]:
        return {row.key: plain(row.cells[2]) for row in rows(values, lambda name: True)}

    assert sources(UNSET, hours) == {UNSET.name: "uses .hours", hours.name: "default"}
    dynamic = replace(UNSET, value="5000", source=ConfigSource.BROKER)
    assert sources(dynamic, hours) == {UNSET.name: "this broker", hours.name: "overridden by .ms"}
    effective = effective_variant(hours, {UNSET.name: dynamic, hours.name: hours})
    (in_effect,) = (
        plain(line) for line in config_detail_lines(hours, effective) if "in effect" in plain(line)
    )
    assert "log.retention.ms = 5s" in in_effect


def test_config_details_hide_the_synonym_values_of_a_sensitive_config() -> None:
    synonyms = (ConfigSynonym("ssl.key.password", "hunter2", ConfigSource.STATIC),)
    assert "hunter2" not in str(details(replace(UNSET, is_sensitive=True, synonyms=synonyms)))


@pytest.mark.slow
async def test_enter_opens_the_details_of_a_broker_config(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    stage.kafka.broker_configs["1"] = {"log.retention.ms": "7"}
    async with console(SNAPSHOT, cluster=stage.cluster) as ui:
        await ui.press("2", "d")
        await ui.until(lambda: "this broker" in ui.text)
        await ui.press("enter")
        await ui.until(lambda: "What log.retention.ms does." in ui.text)
        await ui.press("escape")
        assert "Broker 1 configs" in ui.text
