"""Keeps a group's alert firing through a brief improvement, such as one commit or one dip in lag."""

from ktui.adapters.groups.consumed import consumed_partitions
from ktui.adapters.groups.health import FAR_BEHIND_S, has_members, is_still_committed
from ktui.adapters.groups.model import NORMAL_TIME_LAG_S, GroupDetail
from ktui.adapters.groups.verdict import has_finished_run
from ktui.adapters.problems.limits import LAG_KINDS, ProblemLimits
from ktui.adapters.problems.model import ProblemKind


def is_still_lagging(kind: str, detail: GroupDetail | None, limits: ProblemLimits) -> bool:
    """Return whether a consumed partition is too far behind for the group's alert of this kind to resolve."""
    if detail is None or kind not in LAG_KINDS or has_finished_run(detail):
        return False
    # An allowance never lowers the threshold.
    allowed_s = max(FAR_BEHIND_S, limits.allowance_s(detail.name))
    consumed = list(consumed_partitions(detail))
    if detail.activity.restarted:
        return True  # A restart is no recovery until the new members commit.
    if kind == ProblemKind.OPEN_TRANSACTION:
        return False
    if kind == ProblemKind.GROUP_BEHIND and not has_members(detail):
        consumed = [part for part in consumed if is_still_committed(part)]
    lagging = [part for part in consumed if (part.behind_s or 0.0) >= allowed_s]
    if kind == ProblemKind.GROUP_STUCK:
        return any(part.stall is not None and part.stall.for_s >= NORMAL_TIME_LAG_S for part in lagging)
    return bool(lagging)
