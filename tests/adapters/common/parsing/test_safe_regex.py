import random
import re

import pytest

from ktui.adapters.common.parsing.safe_regex import RegexTimeoutError, safe_search


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expression", "text"),
    [("(a|aa)+$", "a" * 30_000 + "b"), ("(.*a){12}b", "a" * 3_000), ("(?:x+x+)+y", "x" * 30_000)],
)
def test_a_runaway_regex_search_times_out(expression: str, text: str) -> None:
    with pytest.raises(RegexTimeoutError, match="is too slow on a text of"):
        safe_search(re.compile(expression), text)


@pytest.mark.parametrize(
    ("expression", "text"),
    [
        (r"(\w+)+!", "customer_profile_updates_of_last_year"),
        (r"(a|a)*b", "a" * 60),
        (r"\w+@", "a" * 2_000_000),
        ("a?" * 40 + "a" * 40 + "b", "a" * 79),
        (r"a*a*a*a*a*a*a*b", "a" * 249),
        (r"\w*" * 30 + "!", "customer_profiles"),
        ("|".join(rf"team{number}\..*" for number in range(200)), "orders"),
    ],
)
def test_safe_search_finishes_on_patterns_with_catastrophic_backtracking(expression: str, text: str) -> None:
    assert not safe_search(re.compile(expression), text)


def test_simple_regex_searches_a_very_long_text_without_timing_out() -> None:
    text = "x" * 200_000 + " failed"
    assert safe_search(re.compile("(?i).*FAILED.*"), text)
    assert not safe_search(re.compile(".*refused"), text)


@pytest.mark.slow
def test_safe_search_gives_the_same_result_as_python_re_on_random_patterns() -> None:
    chosen = random.Random(4)
    pieces = [
        ".*", ".*?", ".+", "a", "b+", "(a|bc)*", "[^a]", r"\w", r"\.", "c?", "^", "$", "|", "(?:ab){2}", r"\b", " ",
        "ü",
    ]  # fmt: skip
    for flags in ("", "(?i)", "(?s)"):
        for _ in range(300):
            expression = re.compile(flags + "".join(chosen.choices(pieces, k=chosen.randint(1, 5))))
            text = "".join(chosen.choices("abcABC.ü \n\udc80", k=chosen.randint(0, 12)))
            assert safe_search(expression, text) is (expression.search(text) is not None), (expression, text)


@pytest.mark.parametrize(
    ("expression", "text", "found"),
    [
        (r"(/\w+)+/{i}", "/orders/{i}", True),
        (r"(/\w+)+/{i}", "/orders/", False),
        (r"(\w)+\{e}", "id{e}", True),
        (r"(\w)+\N{LEFT CURLY BRACKET}", "id{", True),
        (r"(?a)(\w)+$", "ü", False),
        (r"(ab){2}", "abab", True),
    ],
)
def test_safe_search_treats_braces_and_inline_flags_like_python_re(
    expression: str, text: str, found: bool
) -> None:
    assert safe_search(re.compile(expression), text) is found
