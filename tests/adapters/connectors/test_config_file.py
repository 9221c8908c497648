"""Connector config files, in the formats that Connect workers accept."""

from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.connectors.config_file import read_config, read_initial_state, read_settings


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return tmp_path / "connector.json"


def test_numbers_in_a_connector_config_keep_their_digits(file: Path) -> None:
    file.write_text('{"connector.class": "A", "version": 7.10, "rate": 1e5, "tasks.max": 4, "on": true}')
    values = {name: value.reveal() for name, value in read_config(file).items()}
    assert values == {
        "connector.class": "A",
        "version": "7.10",
        "rate": "1e5",
        "tasks.max": "4",
        "on": "true",
    }


def test_initial_state_in_a_connector_file_must_be_a_valid_connector_state(file: Path) -> None:
    file.write_text('{"name": "a", "initial_state": "stopped", "config": {"connector.class": "A"}}')
    assert read_initial_state(file) == "STOPPED"
    file.write_text('{"name": "a", "initial_state": "idle", "config": {"connector.class": "A"}}')
    with pytest.raises(ConfigError, match="initial_state must be RUNNING or PAUSED or STOPPED, not idle"):
        read_initial_state(file)
    file.write_text("connector.class=A\n")
    assert read_initial_state(file) is None


@pytest.mark.parametrize("before", ["// our sink\n", "# a\n\n# b\n", "```json\n", "/* a\nb */ "])
def test_connector_json_is_rejected_if_a_comment_or_code_fence_precedes_it(file: Path, before: str) -> None:
    file.write_text(before + '{"connector.class": "A"}')
    with pytest.raises(ConfigError, match="has a comment or a code fence before the JSON"):
        read_config(file)


def test_strimzi_manifest_is_not_accepted_as_a_connector_config(file: Path) -> None:
    file.write_text("apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaConnector\nspec:\n  class: A\n")
    with pytest.raises(ConfigError, match=r"looks like YAML.*From a Kubernetes manifest"):
        read_settings(file)


def test_error_about_a_repeated_key_quotes_no_password(file: Path) -> None:
    file.write_text('{"connection.password": "hunter2", "topics": "a", "topics": "b"}')
    with pytest.raises(ConfigError, match=r'"topics" appears twice\.$'):
        read_settings(file)


def test_yaml_that_nests_below_a_dotted_key_is_refused(file: Path) -> None:
    file.write_text("connector.class: S3Sink\ntransforms.mask:\n  fields: card\n")
    with pytest.raises(ConfigError, match="line 2 looks like YAML"):
        read_settings(file)
    file.write_text("connector.class: S3Sink\ntopic.prefix:\ntopics: a\n")
    assert read_settings(file)["topic.prefix"].reveal() == ""
