"""Finds SASL credentials in environment files and in the YAML of kaf, kafkactl and rpk."""

import re
from collections.abc import Iterator
from typing import Final

_NAME: Final = r"(?P<name>username|user|password|mechanism|jaas_config)"
_VALUE: Final = r"""(?:"(?P<double>(?:[^"\\]|\\.)*)"|'(?P<single>(?:[^']|'')*)'|(?P<bare>(?:(?!\s#).)*))"""
_PREFIX: Final = r"(?!\w*(?:ZOOKEEPER|ZK)_)(?:(?=\w*(?:KAFKA|REDPANDA|RPK))\w*|CONNECT_)?"
"""The start of a variable that is meant for Kafka. Mail servers, LDAP and ZooKeeper use SASL too."""
_VARIABLE: Final = re.compile(rf"[\s-]*+(?:export\s+)?{_PREFIX}SASL_{_NAME}\s*[=:]\s*{_VALUE}", re.IGNORECASE)
_MEMBER: Final = re.compile(rf"\s*{_NAME}:\s+{_VALUE}", re.IGNORECASE)
_PROPERTIES: Final = {"user": "username", "jaas_config": "jaas.config"}
_KAFKACTL_MECHANISMS: Final = {
    "plaintext": "PLAIN", "scram-sha256": "SCRAM-SHA-256", "scram-sha512": "SCRAM-SHA-512",
}  # fmt: skip


def tool_credentials(text: str) -> dict[str, str]:
    """Return the credentials in the text as `sasl.*` properties, or nothing unless complete and unambiguous."""
    found: dict[str, str] = {}
    for match in _credential_lines(text):
        name = match["name"].lower()
        value = _unquoted(match)
        if found.setdefault(f"sasl.{_PROPERTIES.get(name, name)}", value) != value:
            return {}
    if mechanism := _KAFKACTL_MECHANISMS.get(found.get("sasl.mechanism", "").lower()):
        found["sasl.mechanism"] = mechanism
    has_password = found.get("sasl.username") and found.get("sasl.password")
    return found if has_password or "password=" in found.get("sasl.jaas.config", "") else {}


def _credential_lines(text: str) -> Iterator[re.Match[str]]:
    """Yield the SASL variables and the members of `sasl:` mappings. Other passwords belong to other services."""
    sasl_indent: int | None = None
    for line in text.splitlines():
        content = line.partition("#")[0].strip().lower()
        indent = len(line) - len(line.lstrip())
        if content and sasl_indent is not None and indent <= sasl_indent:
            sasl_indent = None
        if content == "sasl:":
            sasl_indent = indent
        elif match := (_VARIABLE if sasl_indent is None else _MEMBER).match(line):
            yield match


def _unquoted(match: re.Match[str]) -> str:
    if match["double"] is not None:
        return re.sub(r'\\(["\\])', r"\1", match["double"])
    return match["bare"].strip() if match["single"] is None else match["single"].replace("''", "'")
