"""The commands that make a cluster match its topic files. They never delete a topic, or skip a confirmation."""

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from ktui.adapters.cluster.model import MIN_ISR
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import SuggestedCommand
from ktui.adapters.topics.diff.compare import Difference, DifferenceKind
from ktui.adapters.topics.files.model import DeclaredTopic
lazy from ktui.adapters.changes.topic_spec import to_broker_value

_CONFIG_NAME: Final = re.compile(r"\w[\w.-]*")
_WHOLE_NUMBER: Final = re.compile(r"[-+]?[0-9]{1,30}")
_WHOLE_NUMBER_SUFFIXES: Final = (".ms", ".bytes", "flush.messages", MIN_ISR)
_MAX_LONG: Final = 2**63 - 1


class Correction(NamedTuple):
    """A difference with the command that removes it, or else the reason why there is none."""

    difference: Difference
    command: str | None
    note: str | None = None


def correct(
    differences: Sequence[Difference], declared: Mapping[str, DeclaredTopic], options: Sequence[str]
) -> Iterator[Correction]:
    """Yield the corrections in the order in which to run them. All configs of a topic share one command."""
    for name, of_topic in groupby(differences, lambda one: one.topic):
        for step in _steps(list(of_topic), declared.get(name)):
            note = _obstacle(step, declared.get(name))
            command = None if note else SuggestedCommand(_words(step, declared[name])).render(options)
            yield from (Correction(one, command, note) for one in step)


def _steps(differences: Sequence[Difference], topic: DeclaredTopic | None) -> list[list[Difference]]:
    """Group a topic's differences by command, in an order that never has fewer replicas than the min ISR.

    Configs change together, because a mix of old and new values can delete records that both keep. New partitions come
    last, because they copy the replica count of the others.
    """
    min_isr = next((str(one.target) for one in differences if one.config == MIN_ISR), "")
    is_min_isr_in_the_way = (
        topic is not None and min_isr.isdecimal() and int(min_isr) >= (topic.replicas or 0)
    )
    middle = (DifferenceKind.REPLICATION_FACTOR, DifferenceKind.CONFIG)
    order = (
        DifferenceKind.MISSING,
        DifferenceKind.EXTRA,
        *(reversed(middle) if is_min_isr_in_the_way else middle),
        DifferenceKind.PARTITIONS,
    )
    return [step for kind in order if (step := [one for one in differences if one.kind is kind])]


def _obstacle(step: Sequence[Difference], topic: DeclaredTopic | None) -> str | None:
    """Return why a step has no command. One faulty config holds back the others, which may depend on it."""
    name, kind, _, _, actual = step[0]
    if topic is None:
        return f"{name} is in no file. Add it with ktui topic export."
    if kind is DifferenceKind.PARTITIONS and isinstance(actual, int) and (topic.partitions or 0) < actual:
        return f"Kafka cannot remove partitions from {name}. Set partitions to {actual} in its file."
    targets = {one.config: one.target for one in step}
    for key, value in topic.configs.items():
        if kind is not DifferenceKind.MISSING and key not in targets:
            continue
        is_unknown = key in targets and targets[key] is None
        if fault := f"the cluster has no topic config {key}" if is_unknown else _config_fault(key, value):
            line = topic.config_lines.get(key, topic.line)
            what = "command for its configs" if kind is DifferenceKind.CONFIG else "command"
            return f"{name} has no {what}: {fault}. Correct {topic.file}, line {line}."
    return None


def _config_fault(key: str, value: str) -> str | None:
    """Return why a printed command would not set the value that the file has, if it would not."""
    if not _CONFIG_NAME.fullmatch(key):
        return f"{key!r} is not the name of a config"
    if not (text := value.strip()).isprintable():
        return f"the value of {key} contains a line break or a control character"
    if (number := to_broker_value(key, text)) != text:
        return f"Kafka needs {key} as a number, {number} instead of {text}"
    if key.endswith(_WHOLE_NUMBER_SUFFIXES) and not (
        _WHOLE_NUMBER.fullmatch(text) and abs(int(text)) <= _MAX_LONG
    ):
        return f"Kafka needs {key} as a whole number up to {_MAX_LONG}, not {text[:40]!r}"
    return None


def _words(step: Sequence[Difference], topic: DeclaredTopic) -> list[str]:
    name = topic.name
    match step[0].kind:
        case DifferenceKind.MISSING:
            return ["topic", "create", Positional(name), *_creation_options(topic)]
        case DifferenceKind.REPLICATION_FACTOR:
            return [
                "partition",
                "reassign",
                "--topic",
                name,
                "--replication-factor",
                str(topic.replicas),
                "--execute",
            ]
        case DifferenceKind.PARTITIONS:
            return ["topic", "alter", Positional(name), "--partitions", str(topic.partitions)]
        case _:
            return ["config", *_config_words(step), "--topic", name]


def _config_words(step: Sequence[Difference]) -> list[str]:
    sets = [f"{one.config}={str(one.source).strip()}" for one in step if one.source is not None]
    deletes = [str(one.config) for one in step if one.source is None]
    if not sets:
        return ["delete", *deletes]
    return ["set", *sets, *(word for key in deletes for word in ("--delete-config", key))]


def _creation_options(topic: DeclaredTopic) -> Iterator[str]:
    for option, count in (("--partitions", topic.partitions), ("--replication-factor", topic.replicas)):
        if count is not None:
            yield from (option, str(count))
    for key, value in topic.configs.items():
        yield from ("--config", f"{key}={value.strip()}")
