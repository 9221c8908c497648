"""Parsing the text fields of the connector forms."""

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.tui.views.connectors.forms import EXTRA_CONFIGS_FIELD, changed_configs, classes_by_short_name


def test_pasted_connector_json_is_parsed_into_configs() -> None:
    pasted = '{"name": "a", "config": {\n"name": "a", "es.version": 7.10,\n"topics": "orders"}}'
    values = {name: value.reveal() for name, value in changed_configs({EXTRA_CONFIGS_FIELD: pasted}).items()}
    assert values == {"es.version": "7.10", "topics": "orders"}
    with pytest.raises(ConfigError, match="The input is not valid JSON: line 1, column 9"):
        changed_configs({EXTRA_CONFIGS_FIELD: '{"a": 1 "b": 2}'})


def test_short_connector_class_name_resolves_to_the_full_name_only_if_unambiguous() -> None:
    assert classes_by_short_name(("org.file.FileSink", "a.Jdbc", "b.Jdbc")) == {
        "FileSink": "org.file.FileSink"
    }
