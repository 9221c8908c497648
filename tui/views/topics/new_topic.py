"""Parses and validates the values of the topic creation form, using the operation's field definitions."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.changes.operations.create_topic import CreateTopicOperation
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import FieldTimeContext
from ktui.tui.dialogs.change_form import parse_fields, parse_form
from ktui.tui.text.sanitise import safe

_CREATE: Final = CreateTopicOperation()
_NO_TIME: Final = FieldTimeContext(lambda: 0)
"""A dummy clock, because none of the fields is a time."""


def parse_topic_form(typed: Mapping[str, str], *, default_min_isr: int | None = None) -> CreateTopic:
    """Build a topic creation request from the form's text values.

    A min ISR that equals the broker default is not set as an override. Raises `ConfigError` or `ValueError` for
    invalid values.
    """
    if typed["min_isr"].strip() == str(default_min_isr):
        typed = {**typed, "min_isr": ""}
    return _CREATE.build_change(parse_form(_CREATE, _effective_values(typed), _NO_TIME))


def check(typed: Mapping[str, str], snapshot: ClusterSnapshot) -> dict[str, str]:
    """Validate the form's values against the cluster, and return an error message for each invalid field."""
    values, parse_errors = parse_fields(_CREATE.fields, _effective_values(typed), _NO_TIME)
    try:
        errors = _CREATE.field_errors(snapshot, _CREATE.build_change(values))
    except ConfigError as error:
        errors = {"configs": str(error)}
    return {**{name: safe(message) for name, message in errors.items()}, **parse_errors}


def _effective_values(typed: Mapping[str, str]) -> Mapping[str, str]:
    """Clear the prefilled partition count and replication factor if a manual replica assignment was typed."""
    return {**typed, "partitions": "", "replication_factor": ""} if typed["assignment"].strip() else typed
