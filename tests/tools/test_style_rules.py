"""Each style rule reports a violation, and accepts the code that looks most like it."""

import shutil

import pytest

from tools.style_rules import ROOT, violations

DOCSTRING = '"""A module."""\n'


@pytest.fixture
def check(tmp_path):
    def check(name, source):
        for path, text in (("src/ktui/shared.py", DOCSTRING), (name, source)):
            (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / path).write_text(text)
        shutil.copy(ROOT / "pyproject.toml", tmp_path)
        return list(violations(tmp_path))

    return check


@pytest.mark.parametrize(
    ("wrong", "right", "message"),
    [
        ("import psutil", "import yaml, tomli_w, json", "psutil is not a dependency"),
        ("def f():\n    from pytest import mark", "def f():\n    from kio import static", "pytest is not a"),
        ("from ktui.shared import _name", "from ktui import _module", "ktui.shared._name is private"),
        (
            "def f() -> Findings: best_effort()",
            "def f() -> str: best_effort()",
            "must read with read_evidence",
        ),
        ("a, b = 1, 2", "a, b = b, a", "packed into one"),
        ("def f(*, folder): ...", "def f(*, directory): ...", "folder uses an obsolete term"),
        ("self.last_news = 1", "self.newest = 1", "last_news uses an obsolete term"),
    ],
)
def test_statement_that_breaks_a_rule_is_reported(check, wrong, right, message):
    (found,) = check("adapters/planted.py", DOCSTRING + wrong)
    assert found.startswith("adapters/planted.py:")
    assert message in found
    assert check("adapters/planted.py", DOCSTRING + right) == []


@pytest.mark.parametrize(
    ("name", "source", "message"),
    [
        ("tui/planted.py", "a = 1", "no docstring"),
        ("widgets/_planted.py", DOCSTRING, "must not start with an underscore"),
        ("tests/planted.py", "from tests.tui import test_app", "imports a test file"),
    ],
)
def test_module_that_breaks_a_rule_is_reported(check, name, source, message):
    (found,) = check(name, source)
    assert found.startswith(name)
    assert message in found
