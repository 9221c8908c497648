"""Parses YAML into nodes, which keep their lines and their spelling. No object is constructed, whatever the tags."""

from collections.abc import Iterator
from itertools import chain
from typing import Any, Final

import yaml
from yaml import MappingNode, Node, ScalarNode, SequenceNode

from ktui.adapters.topics.files.scalars import STANDARD_TAG, plain_tag
from ktui.frozen import mutable

MAX_DEPTH: Final = 100
MAX_VALUES: Final = 1_000_000
"""Limits the time and memory for one file, which its size does not: a value can take two bytes."""
MAX_ALIASED_VALUES: Final = 1_000_000
TOO_DEEP: Final = f"the nesting exceeds the limit of {MAX_DEPTH} levels"
TOO_MANY_VALUES: Final = f"the file exceeds the limit of {MAX_VALUES:,} keys and values. Split it"
_CHARACTERS_PER_VALUE: Final = 64
"""A long scalar counts as several values, because a list of aliases is joined into one text."""
_BASE_LOADER: Final[Any] = yaml.CSafeLoader if yaml.__with_libyaml__ else yaml.SafeLoader
_DEFAULT_TAGS: Final = {
    ScalarNode: f"{STANDARD_TAG}str",
    SequenceNode: f"{STANDARD_TAG}seq",
    MappingNode: f"{STANDARD_TAG}map",
}


class _Loader(_BASE_LOADER):  # type: ignore[misc]
    """A loader that tags scalars as Kubernetes does."""

    def resolve(self, kind: type[Node], value: str, implicit: tuple[bool, bool]) -> str:
        return plain_tag(value) if kind is ScalarNode and implicit[0] else _DEFAULT_TAGS[kind]


class MalformedError(Exception):
    """A fault at one line of a file."""

    def __init__(self, line: int, cause: str) -> None:
        super().__init__(cause)
        self.line = line


@mutable
class _Extent:
    """The number of values and levels in a node, with its aliases expanded."""

    values: int = 1
    levels: int = 0
    is_open: bool = False


def parse_documents(text: str) -> Iterator[Node]:
    """Yield the root of each document. Raises MalformedError."""
    try:
        _check_limits(text)
        yield from yaml.compose_all(text, _Loader)
    except yaml.MarkedYAMLError as error:
        raise _syntax_error(error, text) from None
    except yaml.reader.ReaderError as error:
        line = text.count("\n", 0, max(0, text.find(chr(error.character)))) + 1
        raise MalformedError(line, f"YAML does not allow the character U+{error.character:04X}") from None


def _syntax_error(error: yaml.MarkedYAMLError, text: str) -> MalformedError:
    line = error.problem_mark.line + 1 if error.problem_mark else 1
    if "".join(text.split("\n", line)[line - 1 : line]).lstrip(" ").startswith("\t"):
        return MalformedError(line, "invalid YAML: the indentation has a tab. Use spaces")
    context = (
        error.context and error.context_mark and f" ({error.context} from line {error.context_mark.line + 1})"
    )
    return MalformedError(line, f"invalid YAML: {error.problem}{context or ''}")


def _check_limits(text: str) -> None:
    """Refuse deep nesting, which would overflow the stack of the C library, too many values, and aliases that
    multiply the input.
    """
    anchors: dict[str, _Extent] = {}
    parents = [_Extent()]
    aliased = values = 0
    for event in yaml.parse(text, _Loader):
        values += isinstance(event, yaml.NodeEvent)
        if values > MAX_VALUES:
            raise MalformedError(line_of(event), TOO_MANY_VALUES)
        if isinstance(event, yaml.ScalarEvent):
            weight = 1 + len(event.value) // _CHARACTERS_PER_VALUE
            parents[-1].values += weight
            if event.anchor:
                anchors[event.anchor] = _Extent(weight)
            continue
        if isinstance(event, yaml.CollectionStartEvent):
            parents.append(_Extent(levels=1, is_open=True))
            if event.anchor:
                anchors[event.anchor] = parents[-1]
            child = _Extent(values=0)
        elif isinstance(event, yaml.CollectionEndEvent):
            child = parents.pop()
            child.is_open = False
        elif isinstance(event, yaml.AliasEvent):
            child = anchors.get(event.anchor or "", _Extent())
            aliased += child.values
        else:
            continue
        if child.is_open or aliased > MAX_ALIASED_VALUES:
            raise MalformedError(line_of(event), f"aliases repeat more than {MAX_ALIASED_VALUES:,} values")
        if len(parents) - 1 + child.levels > MAX_DEPTH:
            raise MalformedError(line_of(event), TOO_DEEP)
        parents[-1].values += child.values
        parents[-1].levels = max(parents[-1].levels, child.levels + 1)


def line_of(item: Node | yaml.Event) -> int:
    return item.start_mark.line + 1 if item.start_mark else 1


def is_null(node: Node) -> bool:
    return node.tag == f"{STANDARD_TAG}null"


def nodes_below(root: Node) -> Iterator[Node]:
    """Yield a node and all that it contains, including keys."""
    pending = [root]
    while pending:
        yield (node := pending.pop())
        if isinstance(node, SequenceNode):
            pending += node.value
        elif isinstance(node, MappingNode):
            pending += chain.from_iterable(node.value)


def scalars_below(root: Node) -> Iterator[str]:
    return (node.value for node in nodes_below(root) if isinstance(node, ScalarNode))


def entries_of(node: Node | None, what: str) -> dict[str, Node]:
    """Return a mapping's values by key, with its `<<` merges applied. An absent or empty mapping has none.

    Raises MalformedError if the node is no mapping or repeats a key.
    """
    if node is None or is_null(node):
        return {}
    if not isinstance(node, MappingNode):
        raise MalformedError(line_of(node), f"{what} must be a mapping, with lines such as `name: value`")
    own: dict[str, Node] = {}
    merged: dict[str, Node] = {}
    for key, value in node.value:
        if key.tag == f"{STANDARD_TAG}merge":
            for source in value.value if isinstance(value, SequenceNode) else (value,):
                for merged_name, item in entries_of(source, f"a merge into {what}").items():
                    merged.setdefault(merged_name, item)
        elif (name := text_of(key, f"a key of {what}")) in own:
            raise MalformedError(line_of(key), f"{name} appears twice in {what}")
        else:
            own[name] = value
    return merged | own


def text_of(node: Node, what: str) -> str:
    """Return a scalar as it is spelled. Raises MalformedError for any other node, or for an application's tag."""
    if not isinstance(node, ScalarNode):
        raise MalformedError(line_of(node), f"{what} must be a single value")
    if not node.tag.startswith(STANDARD_TAG) or "/" in node.tag:
        raise MalformedError(line_of(node), f"{what} has the unsupported tag {node.tag}")
    return str(node.value)
