"""Reports what the snapshot of a list or description of topics lacks."""

from collections.abc import Iterable

from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from ktui.adapters.common.suggestions import STATUS
from ktui.tui.cli.exits import print_error
from ktui.tui.cli.printing import print_read_failures


def frozen_notes(snapshot: ClusterSnapshot) -> list[str]:
    """Return a note if Kafka cannot update its leaders and ISRs."""
    if not snapshot.is_metadata_frozen:
        return []
    cause = "there is no active controller" if snapshot.has_no_controller else "ZooKeeper is not responding"
    return [
        f"the metadata is frozen because {cause}. The states shown also reflect which brokers respond. "
        f"Run `{STATUS}` for details."
    ]


def state_gaps(snapshot: ClusterSnapshot) -> list[str]:
    """Return the gap of a list that is filtered by state, if the states of some partitions are unknown."""
    return [
        "More partitions may be in these states, because some data could not be read."
    ] * snapshot.is_partial


def print_caveats(snapshot: ClusterSnapshot, faults: Iterable[ReadFailure]) -> None:
    """Print the read failures to standard error, and say so if Kafka cannot update its leaders and ISRs."""
    print_read_failures(faults)
    for note in frozen_notes(snapshot):
        print_error(note)
