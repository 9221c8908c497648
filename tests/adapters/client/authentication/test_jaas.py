"""`sasl.jaas.config` as Java reads it."""

import pytest

from ktui.adapters.client.authentication.jaas import parse_jaas
from ktui.adapters.common.errors import ConfigError


@pytest.mark.parametrize(
    ("text", "name", "options"),
    [
        ("a.b.Mod required;", "Mod", {}),
        ('a.Mod required user="x" password="y";', "Mod", {"user": "x", "password": "y"}),
        ("Mod REQUIRED\n  user='x'\n  password = y ;\n", "Mod", {"user": "x", "password": "y"}),
        (r'Mod required p="a\"b\\c\n\101";', "Mod", {"p": 'a"b\\c\nA'}),
        ('Mod required p="a;b=c\'d" q="";', "Mod", {"p": "a;b=c'd", "q": ""}),
        ('Mod required p="“x”" q=a”b;', "Mod", {"p": "“x”", "q": "a”b"}),
        ('Mod required /* why */ p="x" // not\n q="y";', "Mod", {"p": "x", "q": "y"}),
        (r'Mod required p="\8\9";', "Mod", {"p": "89"}),
    ],
)
def test_jaas_modules_and_options_are_parsed(text: str, name: str, options: dict[str, str]) -> None:
    module = parse_jaas(text)
    assert (module.short_name, module.options) == (name, options)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "a login module"),
        ("Mod", "a login module"),
        ('Mod user="hunter2";', "a login module"),
        ('Mod required user="hunter2"', 'must end with ";"'),
        ('Mod required user="hunter2;', "a closing quote is missing"),
        ('Mod required user="hunter2" password;', "option 2"),
        ('Mod required user "hunter2";', "option 1"),
        ('Mod required ="hunter2";', "option 1"),
        ('A required a="hunter2"; B required;', "only one login module"),
        ("Mod required a=“hunter2”;", '^“ is a typographic quote; replace it with "$'),
        ("Mod required a=„hunter2“;", "^„ is a typographic quote"),
    ],
)
def test_error_for_an_invalid_jaas_config_does_not_reveal_option_values(text: str, reason: str) -> None:
    with pytest.raises(ConfigError, match=reason) as caught:
        parse_jaas(text)
    assert "hunter2" not in str(caught.value)


def test_a_login_module_repr_hides_its_options() -> None:
    assert "hunter2" not in repr(parse_jaas('Mod required p="hunter2";'))
