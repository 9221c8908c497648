"""Hides the messages in a connector's stack traces if they can quote a record that the profile masks."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Final

from ktui.adapters.common.masking import MASK, MaskRule
from ktui.adapters.common.topic_patterns import matches
from ktui.adapters.connectors.failed_record import locating_phrases
from ktui.adapters.connectors.model import Connector

_FRAME: Final = re.compile(r"\s+(?:at [\w.$<>/@-]+\([\w .:$-]*\)(?: ~?\[[\w.:?-]*\])?|\.\.\. \d+ more)")
_EXCEPTION: Final = re.compile(
    r"(?:Caused by: |\s+Suppressed: )?(?:[a-z_]\w*\.)+[A-Z][\w$]*(?:Exception|Error)\b"
)
_LITERAL_START: Final = re.compile(r"(?:(?:[\w-]|\\[.-])(?![*?{]))*")


def with_masked_traces(connector: Connector, rules: Sequence[MaskRule]) -> Connector:
    """Return the connector without the messages in its traces, unless its topics are known to have no mask."""
    has_trace = connector.trace or any(task.trace for task in connector.tasks)
    if not has_trace or not any(_may_use(connector, rule.topic) for rule in rules):
        return connector
    tasks = tuple(
        replace(task, trace=task.trace and without_messages(task.trace)) for task in connector.tasks
    )
    return replace(connector, tasks=tasks, trace=connector.trace and without_messages(connector.trace))


def _may_use(connector: Connector, masked: str) -> bool:
    """Return whether the connector may read or write a topic that matches the pattern of a mask."""
    if connector.pattern is None:
        return not connector.topics or any(matches(masked, topic) for topic in connector.topics)
    # Two patterns can match the same name unless they begin differently.
    literal = None if "|" in connector.pattern else _LITERAL_START.match(connector.pattern)
    own = literal[0].replace("\\", "").casefold() if literal else ""
    other = re.split("[*?]", masked)[0].casefold()
    return own.startswith(other) or other.startswith(own)


@lru_cache(maxsize=256)  # Tasks usually fail with the same long trace.
def without_messages(trace: str) -> str:
    """Return a stack trace with its exceptions' messages masked."""
    return "\n".join(_safe_lines(trace)) or MASK


def _safe_lines(trace: str) -> Iterator[str]:
    """Yield the frames, and each exception's class with the words that locate the failed record."""
    for number, line in enumerate(trace.strip().splitlines()):
        if _FRAME.fullmatch(line):
            yield line
        elif (found := _EXCEPTION.match(line)) and (
            not number or line.lstrip().startswith(("Caused", "Suppressed"))
        ):
            message = " ".join((*locating_phrases(line), MASK))
            yield found[0] if found.end() == len(line) else f"{found[0]}: {message}"
