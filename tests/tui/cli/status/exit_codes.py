"""The exit code that `ktui status` gives a snapshot."""

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.status.check import health_exit_code


def status_exit_code(snapshot: ClusterSnapshot) -> ExitCode:
    """Return the exit code for a snapshot and all the problems that are detected in it."""
    return health_exit_code(snapshot, ProblemDetector().check(snapshot, now=snapshot.taken_at))
