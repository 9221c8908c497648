"""Masking a connector config for display, and restoring its secrets before sending."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.configuration import ConfigSecrets, ConnectorConfig

URL = "jdbc:pg://me:hunter2@db/x?user=a&password=hunter3"


def values(**texts: str) -> ConfigSecrets:
    return {name.replace("_", "."): Secret(text) for name, text in texts.items()}


NOW = ConnectorConfig(values(db_password="hunter2", url=URL, pin="1234", topics="a"), declared={"pin"})
REPEATED = ConnectorConfig(values(db_password="hunter2", command="load --as me/hunter2 --all"))


def revealed(found: ConfigSecrets) -> Mapping[str, str]:
    return {name: value.reveal() for name, value in found.items()}


def test_unedited_masked_connector_config_keeps_its_secret() -> None:
    shown = {name: Secret(str(value)) for name, value in NOW.masked().items()}
    assert revealed(shown) == {
        "db.password": "***", "url": "jdbc:pg://***@db/x?user=a&password=***", "pin": "***", "topics": "a",
    }  # fmt: skip
    assert NOW.resolve_masked(shown) == NOW.values
    assert revealed(NOW.with_changes(values(topics="b", db_password="new"), ["pin"])) == {
        "db.password": "new", "url": URL, "topics": "b",
    }  # fmt: skip


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("other_password", "***"),
        ("url", "jdbc:pg://***@elsewhere/x"),
        ("url", "jdbc:pg://elsewhere/x?password=***"),
    ],
)
def test_connector_config_mask_that_matches_no_known_secret_is_rejected(name: str, text: str) -> None:
    with pytest.raises(ConfigError, match=r"contains \*\*\*"):
        NOW.resolve_masked(values(**{name: text}))


def test_connector_secret_is_hidden_where_another_value_repeats_it() -> None:
    assert REPEATED.masked()["command"] == "load --as me/*** --all"
    assert revealed(REPEATED.resolve_masked(values(command="load --as me/*** --all")))["command"].endswith(
        "hunter2 --all"
    )
    with pytest.raises(ConfigError, match=r"command contains \*\*\*"):
        REPEATED.resolve_masked(values(command="load --as me/***"))


def test_connector_secret_is_hidden_where_a_new_value_repeats_it() -> None:
    assert REPEATED.masked(values(command="load --as you/hunter2")) == {"command": "load --as you/***"}


def test_literal_asterisks_in_a_non_secret_config_are_sent() -> None:
    """A transform that masks fields writes them."""
    stars = values(transforms_mask_replacement="***")
    assert NOW.resolve_masked(stars) == stars
