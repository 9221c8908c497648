"""The Schema Registry options of `ktui produce`."""

from typing import NamedTuple


class RegistryOptions(NamedTuple):
    """The options for encoding records with a topic's latest schemas from a registry. `message` names the
    Protobuf message type.
    """

    url: str
    message: str | None = None
    names_in_headers: bool = False
    """True if schemas are identified in record headers instead of in a payload prefix."""
    key_subject: str | None = None
    value_subject: str | None = None
