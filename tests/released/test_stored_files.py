"""The files of 0.7.0 still yield the same values. Never regenerate or edit them to make a test pass."""

import json
import re
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.recordings.recording import Recording
from ktui.tui.actions.commands import BY_WORD
from ktui.tui.profiles.config import read_config
from tests.released.replayed_values import field_digests, lost_fields

RECORDING: Final = Path(__file__).with_name("demo-0.7.0.ktui")
CONFIG: Final = Path(__file__).with_name("config-0.7.0.toml")


@pytest.mark.slow
def test_recording_replays_the_values_that_its_release_replayed() -> None:
    released = json.loads(Path(f"{RECORDING}.json").read_text())
    recording = Recording(RECORDING)
    assert lost_fields(released, field_digests(recording)) == []
    assert not recording.is_damaged


@pytest.mark.parametrize(
    ("current", "lost"),
    [
        pytest.param({"a": "1", "b": "2", "c": "2", "new": "0"}, [], id="added"),
        pytest.param({"a": "1", "renamed": "2", "c": "2"}, [], id="renamed"),
        pytest.param({"a": "1", "renamed": "0", "c": "2"}, ["b"], id="renamed and reset to its default"),
        pytest.param({"a": "1", "renamed": "2"}, ["c"], id="one of two equal fields removed"),
        pytest.param({"a": "2", "b": "1", "c": "2"}, ["a", "b"], id="swapped"),
    ],
)
def test_field_is_lost_only_if_its_values_are(current: dict[str, str], lost: list[str]) -> None:
    assert lost_fields({"a": "1", "b": "2", "c": "2"}, current) == lost


def test_older_names_in_the_keys_table_bind_the_same_commands() -> None:
    bindings = re.findall(r'= "(\S+)"  # (\S+)', CONFIG.read_text())
    assert len(bindings) == 30
    bound = {name: key for name, key in read_config(CONFIG).keymap.items() if key}
    assert bound == {BY_WORD[word].name: key for key, word in bindings}


def test_settings_and_profiles_keep_their_values() -> None:
    config = read_config(CONFIG)
    assert (config.theme, config.uses_utc, list(config.profiles)) == ("ktui-dark", True, ["dev", "prod-eu"])
    profile = config.profile("prod-eu")
    assert list(map(str, profile.bootstrap_servers)) == ["b1:9093", "b2:9093"]
    assert profile.via == "ssh:ops@bastion"
    assert profile.environment == "production"
    assert profile.expect_cluster_id == "7qXcPf2uQ4Gd1xkzJw9s3A"
    assert profile.protected_topics == ("payments*",)
    masks = [(rule.topic, rule.field) for rule in profile.mask_rules]
    assert masks == [("payments*", ".card.number"), ("payments*", ".items[].name"), ("users", None)]
    assert profile.limits.allowance_s("nightly-export") == 12 * 3_600
    assert profile.limits.ignore == ("one-copy:test-*",)
    assert profile.schema_registry == "http://registry:8081"
