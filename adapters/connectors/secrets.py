"""Masks the secrets in a connector's config, including where a stack trace repeats them."""

import re
from collections.abc import Collection, Mapping
from functools import lru_cache
from typing import Any, Final

from ktui.adapters.client.tunnels.redaction import redact_url_credentials
from ktui.adapters.common.masking import MASK
from ktui.adapters.common.secret import Secret

_SECRET_NAME_PATTERN: Final = (
    r"passw|passphrase|pwd|secret|token|credential|jaas|authorization|cookie|user[._-]?info|keystore[._-]?key"
    r"|key[._-]?pem"
    r"|(?:private|api|access|account|shared|encryption|license|subscription|functions|auth)[._-]?key"
)
_SECRET_NAME: Final = re.compile(_SECRET_NAME_PATTERN, re.IGNORECASE)
_SETTING: Final = re.compile(r"""(?<![\w.-])([\w.-]++)\\*+["']?+[^\S\n]*+[=:][^\S\n]*+""")
"""Matches the start of an assignment, such as `password=` or `"token": `. It scans each word once, because
traces are long and numerous.
"""
_EXCEPTION_NAME: Final = re.compile(r"(?:exception|error)$", re.IGNORECASE)
_NON_SETTING_PREFIXES: Final = ("//", "@", "configuration ")
"""Text that precedes a host and port, or a worker's complaint about a setting, instead of an assignment."""
_VALUE: Final = re.compile(
    r"""(?P<quote>\\*+["'])(?>(?!(?<!\\)(?P=quote)).)*+(?:(?P=quote)|$)|\[[^]]*+\]?|[^\s&;,"'\[][^\s&;,"']*+""",
    re.MULTILINE,
)
"""Matches an assigned value, including in JSON that is embedded in a JSON string with escaped quotes."""
_AUTHORIZATION_VALUE: Final = re.compile(r"""[^\s,;"'\\][^,;"'\\\n]*+""")
"""Matches the whole value of an Authorization header, because schemes vary and the secret is the second word."""
_BEARER: Final = re.compile(r"([Bb](?:earer|EARER|asic|ASIC)\s++)(?=\S*?(?:\d|[a-z][A-Z]))[\w.~+/=-]{8,}+")
_ORACLE: Final = re.compile(r"(jdbc:oracle:\w{1,20}+:)[^@\s]{1,1000}+@")
_PROBE_SECRET: Final = "s3cr3tWord"
_MIN_SECRET_LENGTH: Final = 4
"""The length below which a secret is not searched for in traces, because it would match parts of ordinary words."""
_COMMON_WORD: Final = re.compile(r"[a-z]+[_-]?\d{0,4}|\d{1,5}", re.IGNORECASE)
"""Matches passwords that are likely to name other things too, such as `postgres` or `kafka1`."""
_PASSWORD_PREFIX: Final = r"((?<![\w./:-])[\w.-]++[/:]|(?<!\S)-\w\s++)"
"""Matches the text before a password in a command or connection string: `me/`, `me:` or `-p `."""


def mask_config(config: Mapping[str, Any], declared: Collection[str] | None) -> dict[str, str | Secret]:
    """Return the config with secret values wrapped in `Secret`, and masked where other values repeat them.

    `declared` names the settings that the connector declares as passwords. If it is None (unknown), every value
    is hidden.
    """
    secrets = {
        name: Secret(_to_text(value))
        for name, value in config.items()
        if declared is None or name in declared or _SECRET_NAME.search(name)
    }
    return {
        name: secrets[name] if name in secrets else _mask_repeated_secrets(_to_text(value), secrets)
        for name, value in config.items()
    }


def _mask_repeated_secrets(text: str, secrets: Mapping[str, Secret]) -> str:
    """Mask the secrets of other settings within a config value.

    A secret that is a common word is masked only in a password position, because masking it elsewhere would
    reveal it.
    """
    special = {}
    for name, secret in secrets.items():
        word = secret.reveal()
        if _COMMON_WORD.fullmatch(word) is None:
            special[name] = secret
        elif len(word) >= _MIN_SECRET_LENGTH and word in text:
            text = re.sub(rf"{_PASSWORD_PREFIX}{re.escape(word)}(?![\w./:-])", rf"\g<1>{MASK}", text)
    return mask_secrets(text, special)


def mask_secrets(trace: str, config: Mapping[str, str | Secret]) -> str:
    """Mask a config's secret values and any recognizable credentials in a text.

    Longer secrets are replaced first, because one secret may be a prefix of another.
    """
    secrets = {value.reveal() for value in config.values() if isinstance(value, Secret)}
    for secret in sorted(secrets, key=len, reverse=True):
        if len(secret) >= _MIN_SECRET_LENGTH:
            trace = trace.replace(secret, MASK)
    return mask_credentials(trace)


def mask_credentials(text: str) -> str:
    """Mask the credentials in URLs, HTTP headers and `name=value` settings within a text."""
    text = _ORACLE.sub(rf"\g<1>{MASK}@", redact_url_credentials(text))
    parts: list[str] = []
    end = 0
    for setting in _SETTING.finditer(text):
        if setting.start() >= end and _is_secret_assignment(setting):
            is_header = setting[1].lower().endswith("authorization")
            value = (is_header and _AUTHORIZATION_VALUE.match(text, setting.end())) or _VALUE.match(
                text, setting.end()
            )
            if value:
                parts += text[end : setting.end()], MASK
                end = value.end()
    return _BEARER.sub(rf"\g<1>{MASK}", "".join((*parts, text[end:])))


def _is_secret_assignment(setting: re.Match[str]) -> bool:
    """Return whether a matched `name=` or `name:` introduces a secret value."""
    start = setting.start()
    return _is_secret_name(setting[1]) and not setting.string[max(0, start - 14) : start].endswith(
        _NON_SETTING_PREFIXES
    )


@lru_cache(maxsize=4096)
def _is_secret_name(word: str) -> bool:
    """Return whether a word looks like the name of a secret and not of an exception. Cached, because traces
    repeat words.
    """
    return _SECRET_NAME.search(word) is not None and _EXCEPTION_NAME.search(word) is None


def has_masked_credentials(text: str) -> bool:
    """Return whether the text contains `***` in a position where a credential would have been masked."""
    probe = text.replace(MASK, _PROBE_SECRET)
    return mask_credentials(probe).count(_PROBE_SECRET) < probe.count(_PROBE_SECRET)


def _to_text(value: Any) -> str:
    """Convert a config value to a string, with None as the empty string."""
    return "" if value is None else str(value)
