"""Pure parsers for Kafka's small znodes. They ignore unknown keys and accept a missing version.

Source: Kafka's `kafka/zk/ZkData.scala`, 0.10 to 3.9. The parsers raise `UnreadableNodeError` for invalid data, so
that a corrupt znode is never mistaken for a missing one.
"""

import json
from base64 import urlsafe_b64decode
from binascii import Error as Base64Error
from collections.abc import Mapping
from typing import Any, Final

from ktui.adapters.common.errors import ProtocolError
from ktui.frozen import frozen

CLUSTER_ID: Final = "/cluster/id"
CONTROLLER: Final = "/controller"
CONTROLLER_EPOCH: Final = "/controller_epoch"
BROKER_IDS: Final = "/brokers/ids"
TOPICS: Final = "/brokers/topics"
DELETE_TOPICS: Final = "/admin/delete_topics"
CONFIG: Final = "/config"
CONFIG_CHANGES: Final = "/config/changes"
DEFAULT_ENTITY: Final = "<default>"
FEATURE: Final = "/feature"
MIGRATION: Final = "/migration"

TOPIC_ID_BYTES: Final = 16
_raw_decode: Final = json.JSONDecoder().raw_decode
"""The core of `json.loads` without its input checks, which take a third of its time for a topic."""


class UnreadableNodeError(ProtocolError):
    """Raised when a znode does not contain the data that Kafka writes there."""


@frozen
class ControllerNode:
    """The contents of `/controller`: the controller's ID, and its KRaft epoch if a KRaft controller took over."""

    broker_id: int
    kraft_epoch: int = -1

    @property
    def is_kraft(self) -> bool:
        return self.kraft_epoch >= 0


@frozen
class FeatureNode:
    """The contents of `/feature`: the finalized feature levels by name."""

    is_enabled: bool
    levels: Mapping[str, int]


@frozen
class MigrationNode:
    """The contents of `/migration`: how far the KRaft controllers have copied their metadata log to ZooKeeper."""

    controller_id: int
    metadata_offset: int
    """The last offset that was copied, or -1 if nothing has been copied yet."""


def parse_json_object(data: bytes, path: str) -> dict[str, Any]:
    """Parse a znode's data as a JSON object. Raises UnreadableNodeError if it is not one."""
    try:
        text = data.decode()
        value, end = _raw_decode(text) if text.startswith("{") else (None, -1)
        if end != len(text):  # There is surrounding whitespace or other text.
            value = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise UnreadableNodeError(f"{path} does not contain valid JSON") from error
    if not isinstance(value, dict):
        raise UnreadableNodeError(f"{path} does not contain a JSON object")
    return value


def parse_integer(value: object, path: str, key: str) -> int:
    """Return a JSON value as an integer. Old Kafka versions write numbers as strings.

    Raises UnreadableNodeError, naming `path` and `key`, if the value is not a number.
    """
    if isinstance(value, bool) or not isinstance(value, int | str):
        raise UnreadableNodeError(f"{path}: {key} is not a number")
    try:
        return int(value)
    except ValueError as error:
        raise UnreadableNodeError(f"{path}: {key} is not a number") from error


def parse_cluster_id(data: bytes) -> str:
    """Return the cluster ID from the data of `/cluster/id`."""
    value = parse_json_object(data, CLUSTER_ID).get("id")
    if not isinstance(value, str):
        raise UnreadableNodeError(f"{CLUSTER_ID} has no id")
    return value


def parse_controller(data: bytes) -> ControllerNode:
    """Parse the data of `/controller`, in version 1 or in version 2 (Kafka 3.4), which adds the KRaft epoch."""
    document = parse_json_object(data, CONTROLLER)
    kraft_epoch = document.get("kraftControllerEpoch")
    return ControllerNode(
        parse_integer(document.get("brokerid"), CONTROLLER, "brokerid"),
        -1 if kraft_epoch is None else parse_integer(kraft_epoch, CONTROLLER, "kraftControllerEpoch"),
    )


def parse_controller_epoch(data: bytes) -> int:
    """Parse the decimal number in `/controller_epoch`."""
    return parse_integer(data.decode("ascii", "replace"), CONTROLLER_EPOCH, "epoch")


def parse_feature_node(data: bytes) -> FeatureNode:
    """Parse the data of `/feature`, in version 1 or 2."""
    document = parse_json_object(data, FEATURE)
    features = document.get("features")
    levels = {
        name: parse_integer(level.get("max_version_level"), FEATURE, name)
        for name, level in (features.items() if isinstance(features, dict) else ())
        if isinstance(level, dict)
    }
    return FeatureNode(document.get("status") == 1, levels)


def parse_migration_node(data: bytes) -> MigrationNode:
    """Parse the data of `/migration`."""
    document = parse_json_object(data, MIGRATION)
    return MigrationNode(
        parse_integer(document.get("kraft_controller_id", -1), MIGRATION, "kraft_controller_id"),
        parse_integer(document.get("kraft_metadata_offset", -1), MIGRATION, "kraft_metadata_offset"),
    )


def parse_topic_id(text: object) -> bytes | None:
    """Decode a 22-character base64url topic ID to its 16 bytes, or return None if it is invalid."""
    if not isinstance(text, str):
        return None
    try:
        decoded = urlsafe_b64decode(text)
    except Base64Error, ValueError:
        return None
    return decoded if len(decoded) == TOPIC_ID_BYTES else None


def parse_config_overrides(data: bytes, path: str) -> dict[str, str]:
    """Return the config overrides in the data of a znode below `/config`."""
    document = parse_json_object(data, path).get("config", {})
    if not isinstance(document, dict):
        raise UnreadableNodeError(f"{path} has no config")
    return {str(key): str(value) for key, value in document.items()}
