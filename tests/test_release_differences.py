"""The `compare` shard notices what a script would notice, and accepts only what its list expects."""

import json

import pytest

from tests.support.compare.differences import ABSENT
from tests.support.compare.expected import Expected, unexpected
from tests.support.compare.pair import Result


def paths(old, new, command="status", version="0.7.0"):
    results = (Result(0, json.dumps(each, indent=2), "") for each in (old, new))
    return [each.path.removeprefix("stdout.") for each in unexpected(command.split(), *results, version)]


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ({"a": [{"b": 1}]}, {"a": [{"b": 2}]}, ["a.b"]),
        ({"a": None}, {"b": None}, ["a", "b"]),
        ({"a": [1, 2]}, {"a": [1]}, ["a"]),
        ({"a": 0}, {"a": False}, ["a"]),
        ({"behind_s": 1}, {"behind_s": 1.5}, []),
        ({"behind_s": 1}, {"behind_s": None}, ["behind_s"]),
        ({"behind_s": 1}, {}, ["behind_s"]),
    ],
)
def test_values_must_be_equal_and_measurements_must_keep_their_type(old, new, expected):
    assert paths(old, new) == expected


def test_deliberate_change_is_accepted_only_for_its_command_and_releases(monkeypatch):
    entry = Expected("status", "state", "A new field", lambda old, new: old is ABSENT, until="0.7.0")
    monkeypatch.setattr("tests.support.compare.expected.EXPECTED", (entry,))
    added = {"state": "up"}
    assert not paths({}, added)
    assert paths({}, added, version="0.10.0")
    assert paths({}, added, "topic list")
    assert paths(added, {})


def test_exit_code_records_and_summary_count_but_messages_do_not():
    old = Result(0, '{"offset": 1}\n{"offset": 2}\n', 'ktui: a note\n{"complete": true}\n')
    new = Result(1, '{"offset": 1}\n', '{"complete": false}\nktui: another note\n')
    assert [each.path for each in unexpected(["tail"], old, new, "0.7.0")] == [
        "code",
        "stdout",
        "stderr.complete",
    ]
