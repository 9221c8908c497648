"""Compares two schemas field by field."""

from collections.abc import Iterator

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.extras import requires_extra
from ktui.adapters.common.text_files import parse_commented_json
from ktui.adapters.records.decoding.registry_client import JSON, PROTOBUF
from ktui.adapters.schemas.avro_fields import avro_fields, format_avro_type
from ktui.adapters.schemas.field import SchemaField
from ktui.adapters.schemas.json_schema_fields import json_schema_fields
from ktui.adapters.schemas.protobuf_fields import protobuf_fields
from ktui.adapters.schemas.subjects import SchemaVersion
from ktui.frozen import frozen


@frozen
class FieldChange:
    """A change to one schema field. `old` is None for an added field, and `new` is None for a removed one."""

    path: str
    old: SchemaField | None
    new: SchemaField | None

    def __str__(self) -> str:
        """Format the change as `+ currency: string, default EUR`, `- note: string` or `~ amount: int → long`."""
        if self.old is None:
            return f"+ {self.path}: {self.new}"
        if self.new is None:
            return f"- {self.path}: {self.old}"
        return f"~ {self.path}: {self.old} → {self.new}"

    @property
    def description(self) -> str:
        """Return the change as a phrase, such as `amount changed from long to int`."""
        if self.old is None or self.new is None:
            return f"{self.path} was {'added' if self.old is None else 'removed'}"
        return f"{self.path} changed from {self.old} to {self.new}"


def parse_schema_fields(kind: str, text: str) -> dict[str, SchemaField]:
    """Parse a schema and return its fields by path, in schema order. Raises ConfigError if it cannot be parsed."""
    try:
        return dict(_iter_fields(kind, text))
    except ImportError:
        raise ConfigError(f"Protobuf {requires_extra('registry')}") from None
    except RecursionError:
        raise ConfigError("the schema is nested too deeply") from None
    except ValueError as error:
        raise ConfigError(f"the schema is not valid {kind}: {error}") from None
    except LookupError, TypeError, AttributeError:
        raise ConfigError(f"this is not a valid {kind} schema") from None


def version_fields(version: SchemaVersion) -> dict[str, SchemaField]:
    """Return a version's fields by path, plus an entry for each schema reference.

    Raises ConfigError if the schema cannot be parsed.
    """
    references = {
        f"reference {reference.name}": SchemaField(f"{reference.subject} version {reference.version}")
        for reference in version.uses
    }
    return {**parse_schema_fields(version.kind, version.text), **references}


def diff_fields(old: dict[str, SchemaField], new: dict[str, SchemaField]) -> tuple[FieldChange, ...]:
    """Return the added and changed fields in the order of the new schema, followed by the removed fields."""
    changed = (
        FieldChange(path, old.get(path), field) for path, field in new.items() if old.get(path) != field
    )
    removed = (FieldChange(path, field, None) for path, field in old.items() if path not in new)
    return (*changed, *removed)


def _iter_fields(kind: str, text: str) -> Iterator[tuple[str, SchemaField]]:
    """Yield the path and description of each field in an Avro, Protobuf or JSON Schema text."""
    if kind == PROTOBUF:
        yield from protobuf_fields(text)
        return
    schema = parse_commented_json(text)
    if kind == JSON:
        yield from json_schema_fields(schema)
        return
    found = dict(avro_fields(schema))
    yield from found.items() or (("(whole)", SchemaField(format_avro_type(schema))),)
