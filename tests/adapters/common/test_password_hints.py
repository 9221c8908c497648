"""Invisible characters in passwords are reported, and ordinary passwords are not."""

import pytest

from ktui.adapters.common.password_hints import describe_stray_whitespace
from ktui.adapters.common.secret import Secret


@pytest.mark.parametrize(
    ("password", "hint"),
    [
        ("correct horse ü", None),
        ("secret ", "ends with whitespace"),
        ("\tsecret", "starts with whitespace"),
        ("secret\nuser: ops", "contains a line break"),
        ("sec\N{NO-BREAK SPACE}ret", "contains a no-break space"),
    ],
)
def test_password_hint_names_the_kind_of_stray_whitespace(password: str, hint: str | None) -> None:
    assert describe_stray_whitespace(Secret(password)) == hint
