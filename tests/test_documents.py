"""Documents are true to the code: names, paths, links, messages and the manual page."""

import ast
import doctest
import importlib
import re
import tomllib
from functools import cache
from pathlib import Path
from typing import Final

import click
import pytest

from ktui.adapters.problems.model import ProblemKind
from ktui.adapters.records.partitioning.partitioners import PARTITIONERS
from ktui.tui.actions.commands import COMMANDS
from ktui.tui.cells.lag_cells import NO_MEMBERS, STATUS_WORDS
from ktui.tui.cli.root import command_line
from ktui.tui.views.brokers import rows as broker_rows
from ktui.tui.views.partitions import rows as partition_rows
from ktui.tui.views.topics import rows as topic_rows
from tools import manual

ROOT: Final = Path(__file__).resolve().parents[1]
DOCUMENTS: Final = sorted([*ROOT.glob("*.md"), ROOT / "tests/README.md", *(ROOT / "docs").rglob("*.md")])
GUIDES: Final = sorted((ROOT / "docs/guide").glob("*.md"))
REFERENCE: Final = ROOT / "docs/reference"
GENERATED_PAGES: Final = ("commands.md", "permissions.md")
WRITTEN_PAGES: Final = sorted(
    path for path in (ROOT / "docs").glob("*/*.md") if path.name not in GENERATED_PAGES
)
WORD_BUDGETS: Final = {
    "guide/authentication": 700,
    "guide/connect": 750,
    "guide/connect-schemas-acls": 500,
    "guide/console": 1_750,
    "guide/groups": 750,
    "guide/install": 550,
    "guide/maintenance": 1_250,
    "guide/monitoring": 700,
    "guide/outages": 950,
    "guide/records": 950,
    "guide/recovery": 550,
    "guide/safeguards": 450,
    "guide/topics": 900,
    "guide/tour": 400,
    "guide/zookeeper": 520,
    "reference/accuracy": 1_420,
    "reference/benchmarks": 850,
    "reference/changes": 2_750,
    "reference/configuration": 1_780,
    "reference/connections": 1_780,
    "reference/errors": 1_500,
    "reference/files": 1_470,
    "reference/findings": 1_750,
    "reference/json": 3_900,
    "reference/kafka-tools": 680,
    "reference/keys": 780,
    "reference/limits": 980,
    "reference/metrics": 430,
    "reference/problems": 1_560,
    "reference/records": 2_000,
    "reference/scripting": 1_130,
}
"""The most words of prose that each hand-written page may have.

To stay within a budget, cut a case. Do not compress sentences, or move the case to another page.
"""
RELEASED: Final = tomllib.loads((ROOT / "tests/released/documented_names.toml").read_text())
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


@pytest.mark.slow
def test_every_message_quoted_in_the_page_of_errors_exists_in_the_code() -> None:
    text = (REFERENCE / "errors.md").read_text()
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
    page = (ROOT / "docs/guide/console.md").read_text()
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


def written_manual(without: str = "") -> str:
    """Return the text of the manual, except the named page and the one that is generated from the help."""
    pages = (
        path for path in sorted((ROOT / "docs").rglob("*.md")) if path.name not in ("commands.md", without)
    )
    return "\n".join(path.read_text() for path in pages)


def test_the_console_has_every_command_and_key_that_the_guide_names() -> None:
    text = written_manual()
    words = set(re.findall(r"`:(?!orders)([a-z][a-z-]*)", text))  # `:orders` opens a topic.
    guides = "\n".join(path.read_text() for path in GUIDES)
    keys = set(re.findall(r"`([A-Za-z0-9])`", guides))
    assert words
    assert keys
    assert words - {word for command in COMMANDS for word in command.aliases} == set()
    assert keys - {command.key_text for command in COMMANDS} == set()


@pytest.mark.slow
def test_the_cli_has_every_command_and_option_that_the_guide_shows() -> None:
    text = written_manual(without="kafka-tools.md")  # `test_kafka_flags.py` parses its translated flags.
    code = "\n".join(re.findall(r"^ {4}.*|`[^`\n]+`", text, re.MULTILINE))
    lines = re.findall(r"(?:`|    |\$ |\| |do )ktui (?!cannot )([a-z][^`|#\n]*)", code)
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


@pytest.mark.slow
def test_the_examples_in_docstrings_run() -> None:
    paths = [path.relative_to(ROOT).with_suffix("") for path in CODE if ">>> " in path.read_text()]
    modules = [importlib.import_module("ktui." + ".".join(path.parts)) for path in paths]
    assert modules
    assert [module.__name__ for module in modules if doctest.testmod(module, verbose=False).failed] == []


@pytest.mark.slow
def test_the_generated_pages_are_up_to_date() -> None:
    outdated = [path.name for path, text in manual.generated().items() if path.read_text() != text]
    assert outdated == [], "run python3 dev.py man"


def prose_words(document: Path) -> int:
    """Count a page's words, apart from its generated blocks, code blocks, link targets and table borders."""
    text = re.sub(r"^<!-- .*?^<!-- end of .*?-->", "", document.read_text(), flags=re.M | re.S)
    text = re.sub(r"^```.*?^```|^ {4}[^\n]*|\]\([^)]*\)", "", text, flags=re.M | re.S)
    return sum(any(map(str.isalnum, word)) for word in text.split())


def page_name(page: Path) -> str:
    return f"{page.parent.name}/{page.stem}"


@pytest.mark.parametrize("page", WRITTEN_PAGES, ids=page_name)
def test_page_stays_within_its_word_budget(page: Path) -> None:
    assert prose_words(page) <= WORD_BUDGETS[page_name(page)]


@pytest.mark.slow
def test_every_page_that_the_code_names_exists() -> None:
    named = {page for path in CODE for page in re.findall(r"\bdocs/[\w/-]+\.md", path.read_text())}
    assert named
    assert [page for page in sorted(named) if not (ROOT / page).exists()] == []


def test_the_problem_reference_explains_every_kind() -> None:
    table = (REFERENCE / "problems.md").read_text().split("\n## Problem kinds\n")[1].split("\n#")[0]
    assert set(re.findall(r"^\| `([a-z-]+)`", table, re.MULTILINE)) == set(ProblemKind)


def test_the_reference_names_every_partitioner_that_ktui_can_report() -> None:
    page = (REFERENCE / "records.md").read_text()
    assert [name for name in PARTITIONERS if f"`{name}`" not in page] == []


def test_the_console_guide_explains_every_group_state_and_none_differ_only_in_case() -> None:
    section = (ROOT / "docs/guide/console.md").read_text().split("\n## Consumer groups ")[1]
    states = (*STATUS_WORDS.values(), NO_MEMBERS)
    assert [state for state in states if f"\n| `{state}` |" not in section] == []
    assert len({state.lower() for state in states}) == len(states)


def words_in(*pages: str) -> set[str]:
    return {word for page in pages for word in re.findall(r"[\w-]+", (REFERENCE / page).read_text())}


@pytest.mark.parametrize(
    ("kind", "page"),
    [
        ("console_commands", "keys.md"),
        ("bindable_commands", "keys.md"),
        ("settings", "configuration.md"),
        ("variables", "configuration.md"),
        ("metrics", "metrics.md"),
    ],
)
def test_the_reference_still_shows_the_released_names(kind: str, page: str) -> None:
    assert sorted(set(RELEASED["names"][kind].split()) - words_in(page)) == []


def test_the_reference_still_shows_the_released_fields_and_values() -> None:
    shown = words_in(*(page.name for page in REFERENCE.iterdir()))
    assert sorted(set(RELEASED["names"]["words"].split()) - shown) == []


@pytest.mark.slow
def test_the_reference_still_shows_the_released_commands_and_options() -> None:
    page = (REFERENCE / "commands.md").read_text()
    sections = dict(re.findall(r"^## (.*?)\n(.*?)(?=^## |\Z)", page, re.M | re.S))
    missing = []
    for path, names in RELEASED["commands"].items():
        shown = set(re.findall(r"[\w-]+", sections["ktui"] + sections.get(path, "")))
        for name in names.replace("CONNECTION", RELEASED["connection"]).split():
            is_option = name.startswith("-")
            if not (
                name.partition("=")[0] in shown if is_option else name[0] == "#" or f"{path} {name}" in page
            ):
                missing.append(f"{path} {name}")
    assert missing == []


def test_containerfile_installs_locked_requirements_and_runs_as_an_unprivileged_user() -> None:
    lines = [line.split() for line in (ROOT / "Containerfile").read_text().splitlines() if line.strip()]
    steps = [line for line in lines if line[0].isupper()]
    assert {line[0] for line in steps} <= {"FROM", "WORKDIR", "COPY", "RUN", "ENV", "USER", "ENTRYPOINT"}
    assert ["USER", "ktui"] in steps
    assert steps[-1] == ["ENTRYPOINT", '["ktui"]']
    assert "requirements.lock" in (ROOT / "Containerfile").read_text()
