"""What is typed into the form of a new topic, read and checked by the fields of the operation."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ktui import old_names_of
from ktui.adapters.changes.operations.create_topic import CreateTopicOperation
from ktui.adapters.changes.spec import CreateTopic
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.typed.fields import Now
from ktui.tui.dialogs.change_form import read_all, values_typed
from ktui.tui.text.sanitise import safe

_CREATE: Final = CreateTopicOperation()
_NO_TIME: Final = Now(lambda: 0)
"""None of the fields is a time."""


def spec_of(typed: Mapping[str, str], *, default_min_isr: int | None = None) -> CreateTopic:
    """ConfigError or ValueError for what `check` finds. The brokers' own minimum is not set on the topic."""
    if typed["min_isr"].strip() == str(default_min_isr):
        typed = {**typed, "min_isr": ""}
    return _CREATE.asked(values_typed(_CREATE, _meant(typed), _NO_TIME))


def check(typed: Mapping[str, str], snapshot: ClusterSnapshot) -> dict[str, str]:
    """What is wrong, a sentence by field."""
    values, unread = read_all(_CREATE.fields, _meant(typed), _NO_TIME)
    try:
        faults = _CREATE.faults(snapshot, _CREATE.asked(values))
    except ConfigError as error:
        faults = {"configs": str(error)}
    return {**{name: safe(fault) for name, fault in faults.items()}, **unread}


def _meant(typed: Mapping[str, str]) -> Mapping[str, str]:
    """The form offers both numbers; replicas by hand take their place."""
    return {**typed, "partitions": "", "replication_factor": ""} if typed["assignment"].strip() else typed


__getattr__ = old_names_of(__name__)
