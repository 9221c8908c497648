"""Masks the secrets of a tunnel command in its error output, which reaches logs and alerts."""

import re
import shlex
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final

from ktui.adapters.client.tunnels.redaction import redact_url_credentials

_SECRET_NAME: Final = re.compile(r"(?i)auth(?!entications?$)|pass|pwd|token|secret|credential|key$")
"""Matches the name of an option or variable, but not ssh's choice of methods, such as `PreferredAuthentications`."""
_SETTING_NAME: Final = re.compile(r"[\w.-]+")
_USER_PASSWORD: Final = re.compile(r"(?:-[uU]|--(?:proxy-)?user)[^:]*:(.+)")
"""Matches an option of curl and similar programs with its `USER:PASSWORD`. The user may be empty."""
_USER_OPTION: Final = re.compile(r"-[a-zA-Z]*[uU]|--(?:proxy-)?user")
"""Matches such an option if its value is the next argument."""
_OPTION_SEPARATOR: Final = re.compile(r"(?<!\\),")
"""Separates the options of a socat address, in which a backslash escapes a comma."""
_SCHEMES: Final = ("bearer", "basic")
"""The words that precede the credentials in an `Authorization` header."""
_MIN_LENGTH: Final = 3
"""Masking a shorter value would garble the message."""
_MIN_CUT_LENGTH: Final = 8


def mask_arguments(text: str, argv: Sequence[str]) -> str:
    """Replace the arguments that look like secrets in the text. Others stay, since they explain the failure."""
    secrets = {secret for secret in _secrets(argv) if len(secret) >= _MIN_LENGTH}
    for secret in sorted(secrets, key=len, reverse=True):
        text = text.replace(secret, "***")
        # A long line is cut, possibly in the middle of a long token.
        starts = (at for at in range(len(text) - _MIN_CUT_LENGTH + 1) if secret.startswith(text[at:]))
        if (start := next(starts, None)) is not None:
            text = f"{text[:start]}***"
    return redact_url_credentials(text)


def _secrets(argv: Sequence[str]) -> Iterator[str]:
    """Yield the values of options and variables that are named like secrets, and the passwords in them."""
    has_sshpass = any(argument.endswith("sshpass") for argument in argv)
    for previous, argument in pairwise(["", *argv]):
        name, _, value = argument.partition("=")
        if _SETTING_NAME.fullmatch(name) and _SECRET_NAME.search(name):
            # The branches below split the value, and its later parts are named like nothing.
            yield from (value, value.partition(":")[2])
        if previous.startswith("-") and "=" not in previous and _SECRET_NAME.search(previous):
            yield from (argument, argument.partition(":")[2])
        elif login := _USER_PASSWORD.match(argument):
            yield login[1]
        elif _USER_OPTION.fullmatch(previous) and ":" in argument and not argument.startswith("-"):
            yield argument.partition(":")[2]
        elif previous.lower() in _SCHEMES:
            yield argument
        elif has_sshpass and (previous == "-p" or argument.startswith("-p")) and not argument.isdigit():
            yield argument.removeprefix("-p")
        elif " " in argument:  # A script for `sh -c`, or a ProxyCommand.
            yield from _secrets(_split(argument))
        elif len(options := _OPTION_SEPARATOR.split(argument)) > 1:
            for secret in _secrets(options):
                yield from (secret, secret.replace("\\,", ","))
        elif _SECRET_NAME.search(name):
            yield from (value, value.partition(":")[2])


def _split(script: str) -> list[str]:
    try:
        words = shlex.split(script)
    except ValueError:
        words = script.split()
    return [] if words == [script] else words
