"""Documents are true to the code: names, paths, links, messages and the manual page."""

from __future__ import annotations

import ast
import doctest
import importlib
import re
from functools import cache
from pathlib import Path
from typing import Final

import click
import pytest

from ktui.tui.actions.commands import COMMANDS
from ktui.tui.cli.root import command_line
from ktui.tui.views.brokers import rows as broker_rows
from ktui.tui.views.partitions import rows as partition_rows
from ktui.tui.views.topics import rows as topic_rows
from tools import manual

ROOT: Final = Path(__file__).resolve().parents[1]
DOCUMENTS: Final = sorted([*ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md")])
TASKS: Final = sorted((ROOT / "docs/guide").glob("*.md"))
SYMPTOMS: Final = ROOT / "docs/symptoms.md"
CODE: Final = sorted(
    path for directory in ("adapters", "tui", "widgets") for path in (ROOT / directory).rglob("*.py")
)
MIN_FRAGMENT_LENGTH: Final = 5
"""The minimum length of a message fragment that is searched for."""
BASE_DIRECTORIES: Final = ("", "adapters", "tui", "tui/cli", "tui/views", "widgets")
"""The directories to which a path in a document may be relative."""
PATH: Final = re.compile(r"`([a-z_.]+(?:/[a-z_.]+)*(?:/|\.py|\.tcss))`")


@cache
def string_constants(source: str) -> str:
    nodes = (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Constant))
    return "\n".join(node.value for node in nodes if isinstance(node.value, str))


def is_in_a_string(text: str, sources: list[str]) -> bool:
    """Parse the likeliest files first, because parsing them all takes seconds."""
    words = text.split()
    likeliest = sorted(sources, key=lambda source: (text not in source, not all(w in source for w in words)))
    return any(text in string_constants(source) for source in likeliest)


def test_every_message_quoted_in_the_troubleshooting_page_exists_in_the_code() -> None:
    zookeeper = (ROOT / "docs/zookeeper.md").read_text().split("\n## Messages\n")[1]
    text = (ROOT / "docs/troubleshooting.md").read_text() + zookeeper
    messages = re.findall(r"^- `([^`]+)`", text, re.MULTILINE)
    assert len(messages) > 40
    code = [path.read_text() for path in CODE]
    pieces = ((message, piece.strip()) for message in messages for piece in re.split("…", message))
    assert [(m, p) for m, p in pieces if len(p) >= MIN_FRAGMENT_LENGTH and not is_in_a_string(p, code)] == []


@pytest.mark.parametrize("document", DOCUMENTS, ids=lambda path: path.name)
def test_every_documentation_link_points_to_an_existing_file_and_heading(document: Path) -> None:
    links = re.findall(r"\]\(([^)#\s:]*)(?:#([^)]*))?\)", document.read_text())
    targets = [(document.parent / path if path else document, heading) for path, heading in links]
    assert [path for path, _ in targets if not path.exists()] == []
    assert [(path, heading) for path, heading in targets if heading and heading not in anchors(path)] == []


def anchors(document: Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)", document.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_table_of_contents_lists_every_page_of_the_manual() -> None:
    contents = ROOT / "docs/README.md"
    listed = {contents.parent / path for path in re.findall(r"\]\(([^)]+\.md)\)", contents.read_text())}
    assert listed == set(contents.parent.rglob("*.md")) - {contents}


def test_every_picture_is_shown_in_a_document() -> None:
    shown = {name for path in DOCUMENTS for name in re.findall(r"screenshots/([\w.-]+)\)", path.read_text())}
    assert shown == {path.name for path in (ROOT / "screenshots").iterdir()}


def test_the_page_about_the_main_screens_explains_every_column() -> None:
    page = (ROOT / "docs/screens.md").read_text()
    tables = {
        "Brokers": broker_rows.columns(0, has_counters=True),
        "Topics": topic_rows.COLUMNS,
        "Partitions": partition_rows.COLUMNS,
    }
    for screen, columns in tables.items():
        section = page.split(f"\n## {screen} ")[1].split("\n## ")[0]
        explained = {name for cell in re.findall(r"^\| (.*?) \|", section, re.M) for name in cell.split(", ")}
        titles = {re.split(r"\s{2,}| est", column.title.strip())[0] for column in columns}
        assert titles - explained <= {"ID", "HOST", "RACK", "NAME", "TOPIC"}, screen


def test_the_console_has_every_command_and_key_that_the_guide_names() -> None:
    text = "\n".join(path.read_text() for path in (ROOT / "docs/README.md", SYMPTOMS, *TASKS))
    words = set(re.findall(r"`:([a-z][a-z-]*)", text))
    keys = set(re.findall(r"`([A-Za-z0-9])`", text))
    assert words
    assert keys
    assert words - {word for command in COMMANDS for word in command.aliases} == set()
    assert keys - {command.key_text for command in COMMANDS} == set()


def test_the_cli_has_every_command_and_option_that_the_guide_shows() -> None:
    text = "\n".join(path.read_text() for path in (ROOT / "docs/README.md", SYMPTOMS, *TASKS))
    lines = re.findall(r"(?:`|    |\$ |\| |do )ktui ([a-z][^`|#\n]*)", text)
    assert len(lines) > 50
    assert [line for line in lines if not is_a_command(line.split())] == []


def is_a_command(words: list[str]) -> bool:
    command: click.Command | None = command_line()
    while isinstance(command, click.Group) and words and not words[0].startswith("-"):
        command = command.get_command(click.Context(command), words.pop(0))
    if command is None:
        return False
    options = {option for one in command.get_params(click.Context(command)) for option in one.opts}
    return {word for word in words if word.startswith("--")} <= options


def test_every_path_in_the_architecture_document_exists() -> None:
    text = (ROOT / "ARCHITECTURE.md").read_text()
    named = {match[1] for match in PATH.finditer(text) if not match[1].startswith(("ktui.", "_"))}
    lost = [
        name
        for name in sorted(named)
        if not any((ROOT / home / name).exists() for home in BASE_DIRECTORIES)
        and not any(path.match(name) for path in CODE)
    ]
    assert len(named) > 30
    assert lost == []


def test_the_examples_in_docstrings_run() -> None:
    paths = [path.relative_to(ROOT).with_suffix("") for path in CODE if ">>> " in path.read_text()]
    modules = [importlib.import_module("ktui." + ".".join(path.parts)) for path in paths]
    assert modules
    assert [module.__name__ for module in modules if doctest.testmod(module, verbose=False).failed] == []


def test_the_key_reference_lists_every_key_and_every_unbound_command() -> None:
    quoted = re.findall(r"`([^`]+)`", (ROOT / "docs/keys.md").read_text().replace(r"\|", "|"))
    documented = {word.replace("ctrl+", "^") for text in quoted for word in text.split()} | set("12345678")
    keys = {command.key_text for command in COMMANDS if command.keys}
    words = {f":{command.aliases[0]}" for command in COMMANDS if not command.keys and command.aliases}
    assert sorted((keys | words) - documented) == []


def test_the_man_page_is_up_to_date() -> None:
    assert manual.PAGE.read_text() == manual.page(), "python3 dev.py man writes it anew"


def test_containerfile_installs_locked_requirements_and_runs_as_an_unprivileged_user() -> None:
    lines = [line.split() for line in (ROOT / "Containerfile").read_text().splitlines() if line.strip()]
    steps = [line for line in lines if line[0].isupper()]
    assert {line[0] for line in steps} <= {"FROM", "WORKDIR", "COPY", "RUN", "ENV", "USER", "ENTRYPOINT"}
    assert ["USER", "ktui"] in steps
    assert steps[-1] == ["ENTRYPOINT", '["ktui"]']
    assert "requirements.lock" in (ROOT / "Containerfile").read_text()
