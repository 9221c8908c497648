"""Reads the topics that files and directories of Kubernetes resources declare."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple, NoReturn

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import decode_text_file, read_bytes
from ktui.adapters.topic_files.model import API_GROUP, KIND, DeclaredTopic
from ktui.adapters.topic_files.resources import declared_topics, resembles_topic
from ktui.adapters.topic_files.yaml_nodes import MalformedError, parse_documents

MAX_FILE_BYTES: Final = 16 << 20
_SUFFIXES: Final = (".yaml", ".yml", ".json")
_KIND_VALUE: Final = re.compile(r"""\bkind["']?[ \t]*:[\s"']*([\w -]{0,40})""")


class TopicFiles(NamedTuple):
    """The declared topics by name, and a message for each kind of thing that was ignored."""

    topics: dict[str, DeclaredTopic]
    notes: tuple[str, ...]


def read_topic_files(paths: Sequence[str]) -> TopicFiles:
    """Read files, and the YAML and JSON files below directories.

    Raises ConfigError if a file is malformed, a path declares no topic, or two definitions of a topic differ.
    """
    topics: dict[str, DeclaredTopic] = {}
    notes: dict[str, str] = {}
    for path in paths:
        found = [topic for file, text in _texts(path) for topic in _parse(file, text, notes)]
        if not found:
            ignored = "".join(f". {note}" for note in notes.values())
            raise ConfigError(f"{path} has no {KIND} resource of {API_GROUP}{ignored}")
        for topic in found:
            if (first := topics.setdefault(topic.name, topic)) != topic:
                raise ConfigError(
                    f"{topic.file}: line {topic.line}: {topic.name} has a different definition in {first.file}, "
                    f"line {first.line}. Pass the files of one cluster, and render any overlays first"
                )
    return TopicFiles(topics, tuple(notes.values()))


def _texts(path: str) -> Iterator[tuple[str, str]]:
    """Yield the name and text of each file. In a directory, the files of other tools need not be valid."""
    expanded = os.path.expanduser(path)  # noqa: PTH111 - `Path` raises an error for an unknown user
    is_directory = os.path.isdir(expanded)  # noqa: PTH112 - `Path` raises an error for a name that is too long
    for file in _files_below(expanded) if is_directory else (path,):
        data = read_bytes(file, largest=MAX_FILE_BYTES)
        if not is_directory or _may_declare_topics(data):
            yield file, decode_text_file(data, file)


def _may_declare_topics(data: bytes) -> bool:
    """Return whether a file mentions the kind, or is Strimzi's and has a misspelled kind or none."""
    # UTF-16 has a NUL after each letter. Such a file must be refused, not skipped.
    text = data.replace(b"\0", b"").lower().decode("latin-1")
    if KIND.lower() in text:
        return True
    kinds = set(_KIND_VALUE.findall(text))
    return f"{API_GROUP}/" in text and (not kinds or any(map(resembles_topic, kinds)))


def _files_below(directory: str) -> Iterator[str]:
    """Yield the YAML and JSON files in order of name, except hidden ones. A linked directory is read once."""

    def refuse(error: OSError) -> NoReturn:
        raise ConfigError(f"{error.filename} cannot be read: {(error.strerror or str(error)).lower()}")

    seen: set[Path] = set()
    for parent, directories, files in os.walk(directory, onerror=refuse, followlinks=True):
        if (resolved := Path(parent).resolve()) in seen:
            directories.clear()
            continue
        seen.add(resolved)
        directories[:] = sorted(name for name in directories if not name.startswith("."))
        for name in sorted(files):
            if name.lower().endswith(_SUFFIXES) and not name.startswith("."):
                yield str(Path(parent, name))


def _parse(file: str, text: str, notes: dict[str, str]) -> list[DeclaredTopic]:
    def note(line: int, what: str) -> None:
        notes.setdefault(what, f"{file}: line {line}: ignored {what}")

    try:
        return [topic for root in parse_documents(text) for topic in declared_topics(root, file, note)]
    except MalformedError as error:
        advice = ". If the file is a template, render it first" if "{{" in text or "${" in text else ""
        raise ConfigError(f"{file}: line {error.line}: {str(error).rstrip('.')}{advice}") from None
