"""Parses JSON into the nodes of YAML, whose own parser rejects surrogate pairs and one document per line."""

import json
import re
from typing import Any, Final

from yaml import MappingNode, Mark, Node, ScalarNode, SequenceNode

from ktui.adapters.topics.files.scalars import STANDARD_TAG, plain_tag
from ktui.adapters.topics.files.yaml_nodes import (
    MAX_DEPTH,
    MAX_VALUES,
    TOO_DEEP,
    TOO_MANY_VALUES,
    MalformedError,
)

_START: Final = re.compile(r"\s*+(?=[\[{])")
_TOKEN: Final = re.compile(r'"(?:[^"\\]++|\\.)*+"|[\[\]{}]|[^\s\[\]{},:"]++')
_SURROGATE: Final = re.compile("[\ud800-\udfff]")
_VALIDATOR: Final = json.JSONDecoder(parse_int=bool, parse_float=bool, object_pairs_hook=bool)
"""Checks the syntax without keeping numbers and objects."""


def parse_json(text: str) -> list[Node] | None:
    """Return the root of each document, or None if the text may be YAML instead. Raises MalformedError."""
    builder = _Builder(text)
    position = 0
    while start := _START.match(text, position):
        try:
            position = _VALIDATOR.raw_decode(text, start.end())[1]
        except json.JSONDecodeError as error:
            if not builder.roots:
                return None
            raise MalformedError(error.lineno, f"invalid JSON: {error.msg}") from None
        except RecursionError:
            raise MalformedError(text.count("\n", 0, start.end()) + 1, TOO_DEEP) from None
        builder.add_document(start.end(), position)
    return None if text[position:].strip() else builder.roots


class _Builder:
    """Turns valid JSON into nodes, and counts their lines and number."""

    def __init__(self, text: str) -> None:
        self.roots: list[Node] = []
        self._text = text
        self._values = 0
        self._mark: Any = Mark("", 0, 0, 0, None, 0)
        self._counted_to = 0

    def add_document(self, start: int, end: int) -> None:
        parents: list[Node] = []
        for token in _TOKEN.finditer(self._text, start, end):
            if token[0] in ("]", "}"):
                if isinstance(closed := parents.pop(), MappingNode):
                    closed.value = list(zip(closed.value[::2], closed.value[1::2], strict=True))
                continue
            node = self._node(token)
            (parents[-1].value if parents else self.roots).append(node)
            if not isinstance(node, ScalarNode):
                parents.append(node)
            self._values += 1
            if len(parents) > MAX_DEPTH or self._values > MAX_VALUES:
                cause = TOO_DEEP if len(parents) > MAX_DEPTH else TOO_MANY_VALUES
                raise MalformedError(self._mark.line + 1, cause)

    def _node(self, token: re.Match[str]) -> Node:
        if lines := self._text.count("\n", self._counted_to, token.start()):
            self._mark = Mark("", 0, self._mark.line + lines, 0, None, 0)
        self._counted_to = token.end()
        text = token[0]
        if text == "{":
            return MappingNode(f"{STANDARD_TAG}map", [], self._mark)
        if text == "[":
            return SequenceNode(f"{STANDARD_TAG}seq", [], self._mark)
        if text[0] != '"':
            return ScalarNode(plain_tag(text), text, self._mark)
        value = _SURROGATE.sub("\ufffd", json.loads(text)) if "\\" in text else text[1:-1]
        return ScalarNode(f"{STANDARD_TAG}str", value, self._mark)
