"""Which characters a terminal gets."""

import re
import sys
from collections.abc import Iterator

import pytest

from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.tui.console.settings import ConsoleAppearance
from ktui.tui.problems.fitted_title import fit_problem_title
from ktui.tui.text import sanitise
from ktui.tui.text.sanitise import safe
from ktui.tui.tty.charset import Charset, detect_charset
from ktui.widgets.text.ascii_symbols import REPLACED_SYMBOLS, TABLE
from ktui.widgets.text.fitting import text_width
from tests.support.programs.terminal import ROOT, Terminal
from tests.tui.builders import kraft, small, topic, without_broker_2
from tests.tui.harness import console
from tests.tui.rate_builders import busy

UTF8 = {"LANG": "en_US.UTF-8", "TERM": "xterm-256color"}


@pytest.fixture(autouse=True)
def restore_printable_check() -> Iterator[None]:
    yield
    sanitise.set_printable_check(str.isprintable)


@pytest.mark.parametrize(
    ("environ", "wants_ascii", "charset"),
    [
        (UTF8, None, Charset.UNICODE),
        ({}, None, Charset.UNICODE),
        (UTF8, True, Charset.ASCII_SIGNS),
        ({**UTF8, "KTUI_ASCII": "1"}, None, Charset.ASCII_SIGNS),
        ({**UTF8, "KTUI_ASCII": "0", "LC_ALL": "C"}, True, Charset.UNICODE),
        ({**UTF8, "TERM": "linux"}, None, Charset.ASCII_SIGNS),
        ({**UTF8, "TERM": "linux"}, False, Charset.UNICODE),
        ({**UTF8, "LC_ALL": "C"}, None, Charset.ASCII),
        ({"LC_ALL": "POSIX"}, None, Charset.ASCII),
        ({"LANG": "C", "LC_CTYPE": "C.UTF-8"}, None, Charset.ASCII),
        ({"LANG": "C.UTF-8"}, None, Charset.UNICODE),
        ({"LC_CTYPE": "C.UTF-8"}, None, Charset.UNICODE),
        ({"LANG": "de_DE.ISO-8859-15@euro"}, True, Charset.ASCII),
        ({"LANG": "de_DE@euro"}, None, Charset.ASCII),
        ({"LANG": "de_DE.utf8"}, None, Charset.UNICODE),
        ({"LANG": "xx.no-such-code"}, None, Charset.ASCII),
    ],
)
def test_the_charset_is_detected_from_the_environment(
    environ: dict[str, str], wants_ascii: bool | None, charset: Charset
) -> None:
    assert detect_charset(wants_ascii, environ) is charset


def test_every_symbol_and_its_ascii_replacement_is_one_cell_wide() -> None:
    for sign in REPLACED_SYMBOLS:
        plain = sign.translate(TABLE)
        assert plain.isascii()
        assert (len(plain), text_width(sign)) == (1, 1), sign


def test_each_sparkline_height_maps_to_a_different_ascii_character() -> None:
    drawn = "▁▂▃▄▅▆▇█·".translate(TABLE)
    assert drawn.isascii()
    assert len(set(drawn[:-1])) == 8


@pytest.mark.slow
async def test_screens_contain_only_ascii_in_ascii_mode() -> None:
    appearance = ConsoleAppearance(charset=Charset.ASCII_SIGNS)
    async with console(without_broker_2(small()), size=(120, 40), appearance=appearance) as shown:
        await shown.move(busy())
        for key in (*"123", "enter", *"4579", "question_mark", "escape", "c", "ctrl+p"):
            await shown.press(key)
            other = {character for character in shown.text if not character.isascii()}
            assert not other, (key, other)


@pytest.mark.extended
def test_console_writes_plain_ascii_if_unicode_and_colours_are_disabled() -> None:
    command = (sys.executable, "-m", "tests.tui.scripted_console")
    env = {"PYTHONPATH": f"{ROOT / 'src'}:{ROOT}", "KTUI_ASCII": "1", "NO_COLOR": "1"}
    with Terminal(command, columns=100, rows=30, env=env, keeps_bytes=True) as terminal:
        terminal.wait_for("Topics  4")
        for key, words in (("1", "Messages per second"), ("2", "Brokers  3")):
            terminal.press(key)
            terminal.wait_for(words)
        terminal.press("3", "ctrl+d")
        terminal.wait_for("Delete a topic")
        drawn = bytes(terminal.raw)
    assert max(drawn) < 0x80
    assert re.search(rb"\x1b\[(?:[0-9;]*;)?(?:3[0-8]|4[0-8]|9[0-7]|10[0-7])(?:;[0-9;]*)?m", drawn) is None


@pytest.mark.slow
async def test_non_ascii_letters_are_displayed_even_if_unicode_symbols_are_disabled() -> None:
    names = ("zahlungen-für-größe", "注文", "a→b")
    snapshot = kraft([topic(name) for name in names])
    async with console(
        snapshot, size=(120, 24), appearance=ConsoleAppearance(charset=Charset.ASCII_SIGNS)
    ) as shown:
        await shown.press("3")
        assert "zahlungen-für-größe" in shown.text
        assert "注文" in shown.text
        assert "a\\u2192b" in shown.text


@pytest.mark.slow
async def test_non_ascii_topic_names_are_escaped_on_a_terminal_without_utf8() -> None:
    snapshot = kraft([topic("größe"), topic("注文")])
    async with console(
        snapshot, size=(120, 24), appearance=ConsoleAppearance(charset=Charset.ASCII)
    ) as shown:
        await shown.press("3")
        assert "gr\\xf6\\xdfe" in shown.text
        assert "\\u6ce8\\u6587" in shown.text
    assert safe("größe") == "gr\\xf6\\xdfe"
    async with console(snapshot, size=(120, 24)) as shown:
        await shown.press("3")
        assert "größe" in shown.text


def test_dashed_and_heavy_bar_characters_become_tildes_and_equals_signs_in_ascii_mode() -> None:
    assert "╌╌━".translate(TABLE) == "~~="


def test_shortened_title_escapes_the_name_but_not_its_own_ellipsis() -> None:
    sanitise.set_printable_check(str.isascii)
    about = ProblemSubject(group="route-optimizer-telemetry-ingest-köln")
    title = fit_problem_title(Problem(ProblemKind.GROUP_STUCK, about, Severity.AMBER), 40)
    assert (len(title), "…" in title, "k\\xf6ln" in title) == (40, True, True)
