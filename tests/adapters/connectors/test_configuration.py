"""Masking a connector config for display, and restoring its secrets before sending."""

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


def test_original_secrets_are_restored_if_a_masked_connector_config_is_left_unedited() -> None:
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
def test_masked_config_value_is_rejected_if_its_original_secret_cannot_be_restored(
    name: str, text: str
) -> None:
    with pytest.raises(ConfigError, match=r"contains \*\*\*"):
        NOW.resolve_masked(values(**{name: text}))


def test_connector_secret_is_also_masked_inside_other_config_values() -> None:
    assert REPEATED.masked()["command"] == "load --as me/*** --all"
    assert revealed(REPEATED.resolve_masked(values(command="load --as me/*** --all")))["command"].endswith(
        "hunter2 --all"
    )
    with pytest.raises(ConfigError, match=r"command contains \*\*\*"):
        REPEATED.resolve_masked(values(command="load --as me/***"))


def test_connector_secret_is_also_masked_inside_a_newly_entered_config_value() -> None:
    assert REPEATED.masked(values(command="load --as you/hunter2")) == {"command": "load --as you/***"}


def test_literal_asterisks_are_accepted_in_a_config_value_that_is_not_a_secret() -> None:
    """A transform that masks fields writes them."""
    stars = values(transforms_mask_replacement="***")
    assert NOW.resolve_masked(stars) == stars
