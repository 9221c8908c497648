"""The state directory that release 0.4.0 wrote, with one delivered alert for a group without consumers."""

import shutil
from pathlib import Path

from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, ProblemSubject, Severity
from ktui.adapters.watch.state_store import WatchStateStore
from tests.adapters.watch.scripted_watcher import Pager, ScriptedWatcher, with_problems
from tests.tui.builders import NOW


def test_firing_alert_of_the_previous_release_is_not_sent_again_and_resolves() -> None:
    shutil.copytree(Path(__file__).with_name("state_0_4_0"), WatchStateStore("prod").directory)
    dead = Problem(
        ProblemKind.GROUP_BEHIND, ProblemSubject(group="g"), Severity.RED, impact=ProblemImpact(members=0)
    )
    with ScriptedWatcher(Pager(), now=NOW + 420) as watcher:
        records = watcher._active_groups.ledger.records
        restored = {name: (one.presence.seen_at, one.presence.topics) for name, one in records.items()}
        assert restored == {"g": (NOW - 400, ("orders",))}
        assert watcher.show(with_problems(dead), 900) == []
        assert dict(watcher.dispatch.waiting) == {"pager": 0}
        assert [alert.key for alert in watcher.show(with_problems(), 90) if alert.ends_at] == [dead.key]
