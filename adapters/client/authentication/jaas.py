"""Parses `sasl.jaas.config` (one login module and its options) the way Java's JaasConfig does."""

import re
from collections.abc import Mapping
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import typographic_quote_message
from ktui.frozen import frozen

_FLAGS: Final = frozenset({"required", "requisite", "sufficient", "optional"})
_TOKEN: Final = re.compile(
    r"""\s+ | //[^\n]* | /\*.*?\*/
      | "(?P<double>(?:[^"\\]|\\.)*)"
      | '(?P<single>(?:[^'\\]|\\.)*)'
      | (?P<sign>[=;])
      | (?P<word>[^\s"'=;]+)""",
    re.VERBOSE | re.DOTALL,
)
_ESCAPE: Final = re.compile(r"\\([0-7]{1,3}|.)", re.DOTALL)
_ESCAPED_CHARACTERS: Final = {"a": "\a", "b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t", "v": "\v"}


@frozen
class LoginModule:
    """A JAAS login module's class name and options. The options contain passwords, so never print them."""

    name: str
    options: Mapping[str, str]

    @property
    def short_name(self) -> str:
        """Return the class name without its package."""
        return self.name.rpartition(".")[2]

    @property
    def principal(self) -> str:
        """Return the name under which the module authenticates, for messages."""
        names = filter(None, map(self.options.get, ("username", "principal", "clientId")))
        return next(names, f"the default principal of {self.short_name}")

    def __repr__(self) -> str:
        return f"LoginModule({self.name!r}, ***)"


def parse_jaas(text: str) -> LoginModule:
    """Parse a JAAS entry of the form `Module required key="value" … ;`.

    Raises ConfigError if it is malformed. The message never quotes a value.
    """
    tokens = _tokenize(text)
    if len(tokens) < 2 or tokens[1][1].lower() not in _FLAGS:
        if text.startswith(("'", '"')):
            raise ConfigError("remove the quotes around the value")
        raise ConfigError('the value must start with a login module name, followed by "required"')
    (_, name), _, *rest = tokens
    if not rest or rest[-1] != ("sign", ";"):
        raise ConfigError('the value must end with ";"')
    if ("sign", ";") in rest[:-1]:
        raise ConfigError("only one login module can be used")
    options: dict[str, str] = {}
    pairs = rest[:-1]
    for index in range(0, len(pairs), 3):
        key, equals, value = (*pairs[index : index + 3], ("", ""), ("", ""))[:3]
        if key[0] == "sign" or equals != ("sign", "=") or value[0] in ("sign", ""):
            raise ConfigError(f'option {index // 3 + 1} of the login module is not of the form key="value"')
        options[key[1]] = value[1]
    return LoginModule(name, options)


def format_jaas(module: LoginModule) -> str:
    """Format a login module as a value for `sasl.jaas.config`."""
    escaped = {name: re.sub(r'["\\]', r"\\\g<0>", value) for name, value in module.options.items()}
    options = "".join(f' {name}="{value}"' for name, value in escaped.items())
    return f"{module.name} required{options};"


def _tokenize(text: str) -> list[tuple[str, str]]:
    """Split a JAAS entry into (kind, text) tokens, dropping whitespace and comments."""
    tokens: list[tuple[str, str]] = []
    position = 0
    while position < len(text):
        match = _TOKEN.match(text, position)
        if match is None:
            raise ConfigError("a closing quote is missing")
        position = match.end()
        kind = match.lastgroup
        if kind in ("double", "single"):
            tokens.append(("text", _ESCAPE.sub(_unescape, match[kind])))
        elif kind is not None:
            problem = typographic_quote_message(match[kind][0] + match[kind][-1])
            if problem is not None:
                raise ConfigError(problem)
            tokens.append((kind, match[kind]))
    return tokens


def _unescape(match: re.Match[str]) -> str:
    """Return the character that a matched backslash escape stands for."""
    escape = match[1]
    return chr(int(escape, 8)) if escape[0] in "01234567" else _ESCAPED_CHARACTERS.get(escape, escape)
