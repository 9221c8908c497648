import random
import shlex
import sys
from dataclasses import replace
from unittest.mock import Mock

import click
import pytest

from ktui.adapters.cluster.model import THROTTLE, ReadFailure
from ktui.adapters.common.suggestions import suggest, unbroken
from ktui.adapters.polling.throttles import LEFTOVER_THROTTLE_MESSAGE
from ktui.adapters.problems.model import SuggestedAction
from ktui.adapters.records.record import Record, TimestampType
from ktui.tui.cli.changes.run_change import prompt_line
from ktui.tui.cli.examples import EXAMPLES
from ktui.tui.cli.fitting.facts import fit_facts
from ktui.tui.cli.fitting.layout import Column
from ktui.tui.cli.fitting.prose import printed_width, wrap
from ktui.tui.cli.fitting.table import fitted_lines
from ktui.tui.cli.fitting.width import fit_text
from ktui.tui.cli.groups.text import describe_lines
from ktui.tui.cli.status.text import status_lines
from tests.support.loaded_modules import REPORT, loaded_by
from tests.support.production.catalogue import ORDERS, TOPICS
from tests.support.programs.terminal import Terminal
from tests.support.record_lines import text_line
from tests.tui.builders import small
from tests.tui.group_builders import READER, detail, listed, part

NAMES = [topic.name for topic in TOPICS]
VALUES = {
    "NAME": [*NAMES, "注文 サービス", "a  b"],
    "TOPIC": NAMES[:2],
    "COUNT": ["0", "1,204", "9,223,372,036,854", "?"],
    "STATE": ["ok", click.style("under-replicated", fg="red"), "-"],
    "REASON": ["", *(f"the leader of {name} has not responded for some time" for name in NAMES)],
}


def table(width, **cells):
    columns = [Column(title, each, title.startswith("COUNT")) for title, each in cells.items()]
    return [*fitted_lines(columns, width, "", is_coloured=False)]


@pytest.mark.slow
@pytest.mark.parametrize("width", [40, 80, 120])
def test_any_table_fits_and_loses_no_value(width):
    generator = random.Random(width)
    for _ in range(150):
        kinds = generator.choices([*VALUES], k=generator.randint(1, 9))
        rows = generator.randint(0, 8)
        cells = {
            f"{kind}{at}": sorted(generator.choices(VALUES[kind], k=rows)) for at, kind in enumerate(kinds)
        }
        lines = table(width, **cells)
        assert all(printed_width(line) <= width or line in NAMES for line in lines)
        text = " ".join(map(str.strip, lines))
        assert all(cell in text for column in cells.values() for cell in column if cell not in "-?")


def test_empty_column_is_omitted_and_an_unknown_one_is_named():
    assert table(80, ID="12", OFFLINE="--", SIZE="??", LAG="?0") == [
        "ID  LAG",
        "1   ?",
        "2   0",
        "Unknown: size",
    ]


def test_repeated_name_appears_once_above_its_own_rows():
    topics = [ORDERS.name] * 2 + [NAMES[0]] * 2
    lines = table(40, TOPIC=topics, COUNT="0123")
    assert [line.strip() for line in lines] == ["COUNT", ORDERS.name, "0", "1", NAMES[0], "2", "3"]


def test_one_long_name_moves_only_its_own_row():
    lines = table(80, TOPIC=[*"abcd", max(NAMES, key=len)], COUNT="12345")
    assert [len(line.split()) for line in lines] == [2, 2, 2, 2, 2, 1, 1]


@pytest.mark.slow
@pytest.mark.parametrize(
    "form", ["To see why, run {}. Then try it again.", "Check the result (see `{}`) first"]
)
def test_no_documented_command_is_broken_across_lines(form):
    for command in (line for lines in EXAMPLES.values() for line in lines if line.startswith("ktui ")):
        lines = [*wrap(form.format(unbroken(command)), 40)]
        assert any(command in line for line in lines)
        assert " ".join(map(str.strip, lines)) == form.format(command)


@pytest.mark.parametrize(
    "text",
    [
        "ktui acl add --topic billing. --prefixed --profile staging",
        "ktui topic backup --output . orders --profile staging",
        click.style("ktui topic delete orders-from-last-year --profile staging", bold=True),
        "/Users/ann/Library/Application Support/ktui/config.toml",
    ],
)
def test_command_or_path_stays_on_one_line(text):
    if "ktui " in text:
        suggest(*click.unstyle(text).split()[1:])
    assert [line.strip() for line in wrap(f"Use {text}. Then retry.", 40)] == [
        "Use",
        f"{text}.",
        "Then retry.",
    ]


@pytest.mark.parametrize("width", [40, 80])
@pytest.mark.parametrize("other", ["User:bob", None])
def test_principal_with_spaces_stays_on_one_line(width, other):
    name = "User:CN=Order Service, OU=Online Shop, O=Example Ltd, L=New York, C=US"
    names = [name, other or name]
    reasons = VALUES["REASON"][1:3]
    for lines in (
        table(width, PRINCIPAL=names, REASON=reasons),
        table(width, REASON=reasons, PRINCIPAL=names),
    ):
        assert any(name in line for line in lines)


def test_empty_essential_value_is_shown_below_its_row():
    columns = [*(Column(title * 19, "1") for title in "AB"), Column("ISR", "-", is_essential=True)]
    assert [*fitted_lines(columns, 40, "", is_coloured=False)][-1].split() == ["ISR:", "-"]


def test_message_survives_the_removal_of_the_installation(monkeypatch):
    monkeypatch.setattr("ktui.tui.cli.fitting.width.output_width", lambda _: 40)
    monkeypatch.setitem(sys.modules, "ktui.tui.cli.fitting.prose", None)
    assert fit_text("word " * 20) == "word " * 20


@pytest.mark.slow
def test_errors_and_a_piped_tail_do_not_load_rich():
    _, loaded = loaded_by(f"import ktui.tui.cli.fitting.prose, ktui.tui.cli.records.tail_runner; {REPORT}")
    assert "rich" not in loaded


def test_tail_cuts_headers_before_the_value():
    value = '{"order_id":1007,"total":12}'
    record = Record(
        "orders",
        0,
        1,
        0,
        next(iter(TimestampType)),
        key=b"c1",
        value=value.encode(),
        headers=(("traceparent", b"0" * 55),),
    )
    line = text_line(record, 80).rstrip()
    assert (len(line), line.endswith(f"…}}  {value}")) == (80, True)
    assert "0" * 55 in text_line(record, None)


@pytest.mark.slow
@pytest.mark.parametrize(("pipe", "columns", "is_fitted"), [("", 60, True), ("| cat", 60, False)])
def test_only_text_for_a_terminal_is_fitted(pipe, columns, is_fitted):
    script = (
        "from ktui.tui.cli.printing import *; from ktui.tui.cli.text_table import *;"
        "print_json({'a': [1] * 40}); print_text(['word ' * 20, *table_lines(['ID', 'EMPTY'], [['1', '-']])])"
    )
    command = ["/bin/sh", "-c", f"{shlex.join([sys.executable, '-c', script])} {pipe}"]
    with Terminal(command, columns=columns, keeps_bytes=True) as terminal:
        assert terminal.wait_exit() == 0
    document, text, *_, titles, _ = terminal.raw.decode().splitlines()
    assert document.endswith("]}")
    assert (len(text) <= columns, titles == "ID") == (is_fitted, is_fitted)


@pytest.mark.parametrize("width", [80, 120])
def test_long_impact_of_a_short_problem_stays_out_of_the_next_column(width):
    impact = "85 partitions at min ISR, " * 5
    _, row, below, *_ = table(
        width, PROBLEM=["broker 3 is missing"], IMPACT=[impact], NEXT=["check broker 3"]
    )
    assert row == "broker 3 is missing  check broker 3"
    assert below.split()[:2] == ["impact:", "85"]


@pytest.mark.parametrize(
    ("width", "is_ascii", "first"),
    [
        (80, "0", "t-9    1,2 → 3"),
        (80, "1", "t-9    1,2 -> 3"),
        (13, "0", "t-9   1,2 → 3"),
        (None, "1", "t-9   1,2 → 3"),
    ],
)
def test_plan_is_aligned_only_on_a_terminal_with_room(width, is_ascii, first, monkeypatch):
    monkeypatch.setattr("ktui.tui.cli.fitting.facts.output_width", lambda _: width)
    monkeypatch.setenv("KTUI_ASCII", is_ascii)
    assert fit_facts(["t-9   1,2 → 3", "  next: a", "t-10   1 → 2"])[:2] == [first, "  next: a"]


async def test_prompt_wraps_the_plan_but_not_the_name_to_type(monkeypatch, capsys):
    monkeypatch.setattr("ktui.tui.cli.fitting.width.output_width", lambda _: 40)
    monkeypatch.setattr(sys, "stdin", Mock(readline=lambda: "\n"))
    question = f"Type {'my group ' * 5}to continue: "
    await prompt_line(f"{'word ' * 12}\n{question}")
    *plan, last = capsys.readouterr().err.splitlines()
    assert ([len(line.split()) for line in plan], last) == ([8, 4], question)


@pytest.mark.parametrize("marker", "> ")
def test_numbered_step_continues_below_its_text(marker):
    assert {line.index("word") for line in wrap(f"{marker} 1. {'word ' * 12}", 40)} == {5}


def test_footnote_spells_out_eligible():
    assert table(80, ID="1", ELIGIBLE="?")[-1] == "Unknown: eligible leader replicas"


@pytest.mark.parametrize("width", [80, None])
def test_status_never_repeats_the_throttle_command_without_its_cluster(width, monkeypatch):
    monkeypatch.setattr("ktui.tui.cli.status.text.output_width", lambda: width)
    fault = ReadFailure(what=THROTTLE, where="broker 1", reason=LEFTOVER_THROTTLE_MESSAGE, since=0.0)
    problems = [Mock(next=SuggestedAction.CLEAR_THROTTLE)]
    *_, line = status_lines(replace(small(), faults=(fault,)), limit=None, problems=problems)
    assert ("broker 1" in line, "--clear-throttle" in line) == (True, False)


def test_group_summary_has_no_label_without_a_value(monkeypatch):
    monkeypatch.setattr("ktui.tui.cli.groups.text.output_width", lambda: 80)
    group = detail("billing", part(0, 9, None), part(1, 5, 9))
    _, summary, *_ = describe_lines(listed("billing"), group, {}, is_coloured=False)
    assert not {"trend", "status"} & set(summary.split())


def test_member_id_is_shortened_in_ascii_without_utf8(monkeypatch):
    monkeypatch.setattr("ktui.tui.cli.groups.text.output_width", lambda: 80)
    monkeypatch.setenv("LC_ALL", "C")
    group = detail("billing", members=[replace(READER, id=f"{READER.client_id}-9f3f")])
    *_, member = describe_lines(listed("billing"), group, {}, is_coloured=False)
    assert member.split()[-1] == "...-9f3f"
