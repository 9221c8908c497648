"""Help text for config keys in forms, built from the broker's own documentation. This module does no I/O."""

import html
import re
from collections.abc import Mapping
from typing import Final

from ktui.adapters.changes.topics.configs import humanize_config_value
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.client.requests.config_values import ConfigValue

_TAG: Final = re.compile(r"<[^>]{1,200}>")
_BLOCK_TAG: Final = re.compile(r"</?(?:p|br|li|ul|ol)\b[^>]{0,200}>")
_SENTENCE_END: Final = re.compile(r"[.!?](?= [A-Z`'\"]|$)")
_MAX_LENGTH: Final = 300
_MAX_NAMES: Final = 6
type KnownConfigs = Mapping[str, "ConfigValue"]


def config_help_text(key: str, known: KnownConfigs, *, includes_value: bool = True) -> str:
    """Describe a config key's current value, type and documentation.

    For an incomplete key, list the names that start with it. Return an empty string if nothing is known. Turn
    off `includes_value` when several resources are selected, each with its own value.
    """
    value = known.get(key)
    if value is None:
        matches = [name for name in known if key and name.startswith(key)]
        if not matches:
            return f"No config name starts with {safe(key)}." if key and known else ""
        more = ", …" if len(matches) > _MAX_NAMES else ""
        return f"{', '.join(map(safe, matches[:_MAX_NAMES]))}{more}"
    documentation = truncate_to_sentences(plain_documentation(value))
    if not includes_value:
        return f"{safe(key)}{_type_phrase(value, ' is')}. {documentation}".strip()
    current = "***" if value.is_sensitive else safe(humanize_config_value(key, value.value or "(none)"))
    return (
        f"{safe(key)} is {current} ({value.source.value}){_type_phrase(value, ',')}. {documentation}".strip()
    )


def plain_documentation(value: ConfigValue) -> str:
    """Return the broker's documentation of a config as one paragraph without HTML tags, or "" if there is none."""
    return safe(html.unescape(" ".join(_TAG.sub("", _BLOCK_TAG.sub(" ", value.documentation or "")).split())))


def _type_phrase(value: ConfigValue, prefix: str) -> str:
    """Return the prefix followed by the config's type, such as `, an int`, or an empty string if it is unknown."""
    if value.type is None:
        return ""
    return f"{prefix} {'an' if value.type.value == 'int' else 'a'} {value.type.value}"


def truncate_to_sentences(words: str) -> str:
    """Shorten long text to the whole sentences that fit the length limit.

    If even the first sentence is too long, cut it after a word and append `…`.
    """
    if len(words) <= _MAX_LENGTH:
        return words
    ends = [end.end() for end in _SENTENCE_END.finditer(words) if end.end() <= _MAX_LENGTH]
    return words[: ends[-1]] if ends else f"{words[:_MAX_LENGTH].rpartition(' ')[0]} …"
