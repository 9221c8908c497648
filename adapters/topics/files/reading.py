"""Reads the topics that files and directories of Kubernetes resources declare."""

import os
import re
import shlex
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple, NoReturn

from yaml import Node

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import decode_text_file, read_bytes
from ktui.adapters.topics.files import kustomize
from ktui.adapters.topics.files.json_nodes import parse_json
from ktui.adapters.topics.files.kustomize import Kustomization, read_kustomization
from ktui.adapters.topics.files.model import API_GROUP, KIND, DeclaredTopic
from ktui.adapters.topics.files.resources import TOPIC_IN_TEXT, Wrapper, declared_topics, resembles_topic
from ktui.adapters.topics.files.selection import definitions_by_name, exemption_notes, select_cluster
from ktui.adapters.topics.files.yaml_nodes import MalformedError, parse_documents

MAX_FILE_BYTES: Final = 16 << 20
_SUFFIXES: Final = (".yaml", ".yml", ".json")
_KIND_VALUE: Final = re.compile(r"""\bkind["']?[ \t]*:[\s"']*([\w -]{0,40})""")
_SAMPLE_BYTES: Final = 1 << 16
"""How much of a file with another suffix is searched for a topic."""
_MAX_NOTES: Final = 100


class TopicFiles(NamedTuple):
    """The topics that Strimzi would apply by name, and a message for each kind of thing that was ignored."""

    topics: dict[str, DeclaredTopic]
    notes: tuple[str, ...]
    exempt: frozenset[str] = frozenset()
    """The topics whose only resources are unmanaged or paused."""
    unread: tuple[str, ...] = ()
    """The resources of other kinds that contain topics."""


def read_topic_files(
    paths: Sequence[str],
    strimzi_cluster: str | None = None,
    stdin_command: str = "ktui topic diff --source-file -",
) -> TopicFiles:
    """Read files, and the YAML and JSON files below directories. `stdin_command` would read rendered ones instead.

    Raises ConfigError if a file is malformed or must be rendered, a path declares no topic, or the cluster or the
    definition of a topic is ambiguous.
    """
    reader = _Reader(stdin_command)
    found = [topic for path in paths for topic in reader.read(path)]
    selected, notes = select_cluster(found, strimzi_cluster)
    notes += exemption_notes(selected)
    if not (topics := definitions_by_name([topic for topic in selected if not topic.exemption])):
        raise ConfigError(f"The files have no {KIND} resource that Strimzi would apply: {'; '.join(notes)}")
    exempt = frozenset(topic.name for topic in selected).difference(topics)
    return TopicFiles(topics, (*reader.notes.values(), *notes), exempt, tuple(reader.unread.values()))


class _Reader:
    """Reads one path after another, and keeps the first example of each kind of thing that it skips."""

    def __init__(self, stdin_command: str) -> None:
        self.notes: dict[str, str] = {}
        self.unread: dict[str, str] = {}
        self._stdin_command = stdin_command

    def read(self, path: str) -> list[DeclaredTopic]:
        expanded = os.path.expanduser(path)  # noqa: PTH111 - `Path` raises an error for an unknown user
        is_directory = os.path.isdir(expanded)  # noqa: PTH112 - `Path` raises an error for a name that is too long
        found = self._read_directory(expanded) if is_directory else self._read_file(path)
        if not found:
            ignored = "".join(f". {note}" for note in self.notes.values())
            ignored += "".join(f". Could not read {what}" for what in self.unread.values())
            raise ConfigError(f"{path} has no {KIND} resource of {API_GROUP}{ignored}")
        return found

    def _read_file(self, file: str) -> list[DeclaredTopic]:
        data = read_bytes(file, largest=MAX_FILE_BYTES)
        path = Path(file).expanduser()
        if path.name in kustomize.FILE_NAMES:
            self._refuse(_read_kustomization(file), "it is a kustomization")
        for sibling in (path.with_name(name) for name in kustomize.FILE_NAMES):
            found = _read_kustomization(str(sibling)) if sibling.is_file() else None
            if found and found.change and path.name in found.names:
                self._refuse(found, f"{found.change} can change the topics")
        return self._topics(file, data)

    def _read_directory(self, directory: str) -> list[DeclaredTopic]:
        """Read the files that may declare topics. Those of other tools need not be valid."""
        files = list(_files_below(directory))
        kustomizations = [
            _read_kustomization(file) for file in files if Path(file).name in kustomize.FILE_NAMES
        ]
        listed = {path for each in kustomizations for path in each.resources}
        resolved = {
            file: Path(file).resolve() for file in files if Path(file).name not in kustomize.FILE_NAMES
        }
        contents: dict[str, bytes] = {}
        for file, path in resolved.items():
            if not (path in listed or file.lower().endswith(_SUFFIXES)):
                self._note_other_suffix(Path(file))
            elif _may_declare_topics(data := read_bytes(file, largest=MAX_FILE_BYTES)):
                contents[file] = data
        with_topics = [resolved[file] for file in contents]
        if unrendered := kustomize.first_to_render(kustomizations, resolved.values(), with_topics):
            self._refuse(*unrendered)
        owners = {Path(each.file).parent: each for each in kustomizations}
        topics: list[DeclaredTopic] = []
        for file, data in contents.items():
            found = self._topics(file, data)
            owner = next((owners[parent] for parent in Path(file).parents if parent in owners), None)
            if found and owner and resolved[file] not in listed:
                self._refuse(owner, f"it does not list {file} as a resource")
            topics += found
        return topics

    def _refuse(self, kustomization: Kustomization, cause: str) -> NoReturn:
        directory = shlex.quote(str(Path(kustomization.file).parent))
        raise ConfigError(
            f"{kustomization.file}: {cause}. Render it first: kubectl kustomize {directory} | {self._stdin_command}"
        )

    def _note_other_suffix(self, path: Path) -> None:
        if not (path.is_file() and os.access(path, os.R_OK)):
            return
        with path.open("rb") as stream:
            if TOPIC_IN_TEXT.search(stream.read(_SAMPLE_BYTES).decode("latin-1")):
                what = f"a {KIND}, because the file's name does not end in .yaml, .yml or .json"
                self.notes.setdefault(path.suffix, f"{path}: ignored {what}")

    def _topics(self, file: str, data: bytes) -> list[DeclaredTopic]:
        def note(line: int, what: str) -> None:
            self.notes.setdefault(what, f"{file}: line {line}: ignored {what}")
            if len(self.notes) > _MAX_NOTES:
                raise MalformedError(line, f"the files have more than {_MAX_NOTES} different unknown fields")

        topics = []
        for found in _parse(file, data, lambda root: list(declared_topics(root, file, note))):
            for item in found:
                if isinstance(item, Wrapper):
                    what = f"the topics inside the {item.kind} in {file}, line {item.line}: render it first"
                    self.unread.setdefault(file, what)
                else:
                    topics.append(item)
        return topics


def _read_kustomization(file: str) -> Kustomization:
    found = _parse(
        file, read_bytes(file, largest=MAX_FILE_BYTES), lambda root: read_kustomization(file, root)
    )
    return found[0] if found else read_kustomization(file, None)


def _parse[T](file: str, data: bytes, interpret: Callable[[Node], T]) -> list[T]:
    """Return what `interpret` makes of each JSON or YAML document. Raises ConfigError."""
    text = decode_text_file(data, file)
    try:
        return list(map(interpret, parse_json(text) or parse_documents(text)))
    except MalformedError as error:
        advice = ". If the file is a template, render it first" if "{{" in text or "${" in text else ""
        raise ConfigError(f"{file}: line {error.line}: {str(error).rstrip('.')}{advice}") from None


def _may_declare_topics(data: bytes) -> bool:
    """Return whether a file mentions the kind, or is Strimzi's and has a misspelled kind or none."""
    # UTF-16 has a NUL after each letter. Such a file must be refused, not skipped.
    text = data.replace(b"\0", b"").lower().decode("latin-1")
    if KIND.lower() in text:
        return True
    kinds = set(_KIND_VALUE.findall(text))
    return f"{API_GROUP}/" in text and (not kinds or any(map(resembles_topic, kinds)))


def _files_below(directory: str) -> Iterator[str]:
    """Yield the files in order of name, except hidden ones. A linked directory is read once."""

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
            if not name.startswith("."):
                yield str(Path(parent, name))
