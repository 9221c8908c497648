"""When a commit shows that an empty group is still in use."""

import pytest

from ktui.adapters.changes.groups.recent_commits import commit_age
from ktui.adapters.changes.optional_reads import UNKNOWN
from ktui.adapters.groups.history.model import Generation, GroupLog
from tests.adapters.changes.groups.sample_commits import NOW, commit

CASES = {
    "running": (commit(9), 9),
    "long ago": (commit(3_600), None),
    "another topic": (commit(9, "others"), None),
    "deleted offset": (commit(9, offset=-1), None),
    "by a member that left": ({**commit(9), "generations": (Generation(NOW - 8_000, 2, ()),)}, None),
    "after the members left": ({**commit(9), "generations": (Generation(NOW - 10_000, 2, ()),)}, 9),
    "denied": ({"reason": "denied"}, UNKNOWN),
    "only a minute was read": ({"reason": "limit", "whole_from": NOW - 60_000}, UNKNOWN),
    "an hour was read": ({"reason": "limit", "whole_from": NOW - 3_600_000}, None),
}


@pytest.mark.parametrize("case", CASES)
def test_empty_group_counts_as_in_use_only_after_a_recent_commit_by_a_standalone_consumer(case: str) -> None:
    fields, expected = CASES[case]
    assert commit_age(GroupLog("job", read_at=NOW, **fields), ["orders"]) == expected
