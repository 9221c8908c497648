import pytest

from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from tests.tui.builders import partition, topic


@pytest.mark.parametrize(("is_cut", "words"), [(False, "and 17 more"), (True, "and over 17 more")])
def test_shortened_partition_list_says_how_many_partitions_were_omitted(is_cut: bool, words: str) -> None:
    lost = topic("a", [partition(index, [2], [2], leader=-1) for index in range(20)])
    found = [(lost, index) for index in range(20)]
    lines = partition_lines(found, BrokerStates.from_brokers((), is_loaded=True), 120, 5, is_cut=is_cut)
    assert "".join(run.text for run in lines[-1]).strip() == words
