from ktui.adapters.groups.model import LagStatus
from ktui.tui.cli.groups.text import describe_lines
from tests.tui.group_builders import detail, listed, part


def test_scripts_find_kafkas_name_for_a_group_without_members():
    first, *_ = describe_lines(listed("billing", "Empty"), None, {}, is_coloured=False)
    assert "Empty" in first.split()


def test_scripts_can_distinguish_an_empty_group_without_lag_from_a_stopped_one():
    idle = detail("billing", part(0, 9, 9, status=LagStatus.OK, member=None), members=())
    text = "\n".join(describe_lines(listed("billing", "Empty"), idle, {}, is_coloured=False))
    assert (text.count("no members"), text.lower().count("no consumers")) == (2, 0)
