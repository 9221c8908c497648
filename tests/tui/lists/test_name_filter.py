import itertools
import subprocess
import sys

import pytest

from ktui.tui.lists import name_filter
from ktui.tui.lists.name_filter import NameFilter
from ktui.widgets.text.cells import plain


@pytest.mark.parametrize(
    ("text", "matching", "other"),
    [
        ("pay", "Payments", "orders"),
        ("!pay", "orders", "payments"),
        ("~^pay.*s$", "payments", "repayments"),
        ("!~^pay", "repayments", "payments"),
        ("a.b", "xa.by", "xaxby"),
        ("payments*", "payments-eu", "orders"),
        ("*-dlq", "orders-dlq", "orders"),
        ("pay.*eu", "payments-eu", "payments-us"),
        ("!pay*eu", "payments-us", "payments-eu"),
        ("ord*", "ord*", "or*"),
        (" pay\t", "payments", "orders"),
        ("! pay ", "orders", "payments"),
        ("~ ^pay", "payments", "repayments"),
        ("~[[p]ay", "payments", "orders"),
    ],
)
def test_name_filter_supports_substrings_wildcards_regexes_and_negation(
    text: str, matching: str, other: str
) -> None:
    shown = NameFilter(text)
    assert shown.matches(matching)
    assert not shown.matches(other)
    assert shown.error is None


@pytest.mark.parametrize("text", ["", "!", "~", "!~", " ", "! "])
def test_empty_name_filter_shows_everything(text: str) -> None:
    assert NameFilter(text).is_empty
    assert NameFilter(text).matches("orders")


@pytest.mark.parametrize("text", ["~(", "~a{9999999999}", "~" + "(" * 5_000 + ")" * 5_000])
def test_invalid_filter_regex_reports_an_error_and_matches_nothing(text: str) -> None:
    broken = NameFilter(text)
    assert broken.error is not None
    assert broken.error.startswith("invalid regular expression: ")
    assert not broken.matches("(")


@pytest.mark.slow
@pytest.mark.parametrize("text", [r"~(\w|\w\w)+[!?]", r"!~(\w|\w\w)+[!?]"])
def test_filter_regex_with_catastrophic_backtracking_is_reported_as_too_slow(text: str) -> None:
    endless = NameFilter(text)
    assert not endless.matches("customer_profile_updates_" + "e" * 200)
    assert plain(endless.note).startswith("this regular expression is too slow")
    assert not endless.matches("orders")


@pytest.mark.timeout(10)
def test_filter_with_many_wildcards_matches_a_long_name_without_hanging() -> None:
    many = NameFilter("e*" * 30 + "z")
    assert not many.matches("e" * 249)
    assert many.matches("e" * 249 + "Z")
    assert many.error is None


def test_filter_regex_fails_once_its_total_matching_time_exceeds_the_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    clock = itertools.count(step=0.005)
    monkeypatch.setattr(name_filter, "perf_counter", lambda: next(clock))
    slow = NameFilter("~orders")
    checked = sum(1 for _ in itertools.takewhile(slow.matches, itertools.repeat("orders", 1_000)))
    assert 100 < checked < 1_000
    assert slow.error is not None


def test_no_match_message_suggests_the_tilde_prefix_if_the_filter_looks_like_a_regex() -> None:
    assert NameFilter("zzz").no_match_message == "No matches for /zzz. Press esc to clear the filter."
    assert NameFilter("~^pay").no_match_message == "No matches for /~^pay. Press esc to clear the filter."
    assert NameFilter("^pay").no_match_message.endswith(" For a regular expression, use /~^pay")


def test_list_title_shows_the_filter_text_or_an_error_if_the_regex_is_invalid() -> None:
    assert plain(NameFilter("pay").note) == "/pay"
    assert plain(NameFilter("~(").note).startswith("invalid regular expression")
    assert NameFilter("").note == ()


@pytest.mark.slow
def test_typing_the_regex_filter_prefix_imports_the_regex_module_in_the_background() -> None:
    """The import is slow, so it would delay a key press."""
    code = (
        "import sys, threading\n"
        "from ktui.tui.lists.name_filter import NameFilter\n"
        "NameFilter('a').matches('b')\n"
        "assert 'regex' not in sys.modules and threading.active_count() == 1\n"
        "NameFilter('~').matches('b')\n"
        "[one.join() for one in threading.enumerate() if one is not threading.main_thread()]\n"
        "assert 'regex' in sys.modules\n"
    )
    subprocess.run([sys.executable, "-c", code], check=True)
