"""Redacts the secrets in `config.toml`, so that its text can be shared."""

import re
from typing import Final

from ktui.tui.profiles.url_logins import redact_url_logins

_SECRET: Final = re.compile(
    r"""(?:(?<![\w."'-])(?>[\w."'-]*(?:password|secret|jaas|keystore\.key|key\.pem|token))[\w."'-]*+|\b(?:command|alerts)["']?|\bvia["']?(?!\s*=\s*["'](?:ssh|socks5h?|http):))\s*=\s*(?P<value>.*)""",
    re.IGNORECASE,
)
_CLIENT_TABLE: Final = re.compile(r"""^\s*\[[^\]]*(?:\b|_)client["']?\s*[\].]""")
"""The header of a `client` or `controller_client` table, or of a table nested in one."""
_TABLE: Final = re.compile(r"^\s*\[+[^\[\]=]*\]+\s*(?:#.*)?$")
_SETTING: Final = re.compile(r"""^\s*["']?(?P<key>[^"'=]*?)["']?\s*=\s*(?P<value>.*)""")
_DOTTED_CLIENT_SETTING: Final = re.compile(
    r"""^[^=#]*?(?:\b|_)client["']?\s*\.\s*["']?(?P<key>[^"'=]*?)["']?\s*=\s*(?P<value>.*)"""
)
"""A client setting that is written outside its table, such as `client.sasl.username = …`."""
_INLINE_CLIENT_TABLE: Final = re.compile(r"""(?:\b|_)client["']?\s*=\s*(?P<value>\{.*)""")
_KEY: Final = re.compile(r"""(?<![\w.-])(?P<key>[\w.-]++)["']?\s*=""")
_SAFE_KEYS: Final = frozenset({
    "security.protocol", "sasl.mechanism", "sasl.mechanisms", "sasl.username", "sasl.kerberos.service.name",
    "sasl.oauthbearer.scope", "ssl.truststore.location", "ssl.truststore.type", "ssl.truststore.certificates",
    "ssl.keystore.location", "ssl.keystore.type", "ssl.keystore.certificate.chain", "ssl.ca.location", "ssl.ca.pem",
    "ssl.certificate.location", "ssl.certificate.pem", "ssl.key.location", "ssl.endpoint.identification.algorithm",
    "schema.registry.ssl.endpoint.identification.algorithm", "kafka.connect.ssl.endpoint.identification.algorithm",
    "sasl.kerberos.keytab", "sasl.kerberos.principal", "client.id", "client.rack", "env", "file", "prompt",
})  # fmt: skip
"""The client settings that may be shown. All others are redacted, because a misspelled name may hold a password."""
_SOURCE: Final = re.compile(r"\{\s*(?:env|file|prompt)\s*=[^{}]*\}\s*(?:#.*)?$")
_MULTILINE_START: Final = re.compile(r"""(?:\{\s*command\s*=\s*)?(?P<mark>\"{3}|'{3}|\[)(?P<rest>.*)""")
"""The start of a value that can span several lines."""
_MULTILINE_ENDS: Final = {
    '"""': re.compile('"""'),
    "'''": re.compile("'''"),
    "[": re.compile(r"\]\s*\}?\s*(?:#.*)?$"),
}
"""The pattern that ends a multi-line value, by its opening delimiter."""


def redact_config(text: str) -> str:
    """Return the text of `config.toml` with its secret values replaced by `***`.

    The source of a secret stays visible, unless it is a command.
    """
    lines: list[str] = []
    end: re.Pattern[str] | None = None
    is_client = False
    for line in text.splitlines():
        if end is not None:
            end = None if end.search(line) else end
            continue
        if _TABLE.match(line):
            is_client = _CLIENT_TABLE.match(line) is not None
        match = _SECRET.search(line) or _match_unsafe_client_setting(line, is_client=is_client)
        if match is not None and not _SOURCE.match(match["value"]):
            end = _multiline_terminator(match["value"])
            line = line[: match.start("value")] + "***"
        lines.append(redact_url_logins(line))
    return "\n".join(lines) + "\n"


def _match_unsafe_client_setting(line: str, *, is_client: bool) -> re.Match[str] | None:
    """Match a line that sets a client property which is not known to be safe to show, or return None."""
    inline = _INLINE_CLIENT_TABLE.search(line)
    if inline is not None:
        keys = (key_match["key"] for key_match in _KEY.finditer(inline["value"]))
        return inline if any(key not in _SAFE_KEYS for key in keys) else None
    setting = (_SETTING if is_client else _DOTTED_CLIENT_SETTING).match(line)
    return None if setting is None or setting["key"].strip() in _SAFE_KEYS else setting


def _multiline_terminator(value: str) -> re.Pattern[str] | None:
    """Return the pattern that ends a multi-line value, or None if the value ends on its first line."""
    start = _MULTILINE_START.match(value)
    if start is None:
        return None
    end = _MULTILINE_ENDS[start["mark"]]
    return None if end.search(start["rest"]) else end
