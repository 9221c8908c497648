"""The part of `ktui topic describe` that says who uses or owns a topic, as text and as JSON."""

from collections.abc import Iterable, Iterator
from typing import Any, Final

from ktui.adapters.topics.users.model import TopicUser, TopicUsers
from ktui.adapters.topics.users.wording import gap_text, labels_by_relation
from ktui.tui.text.formats import first_few
from ktui.tui.text.sanitise import safe

_MAX_NAMES: Final = 10


def user_lines(found: TopicUsers) -> Iterator[str]:
    """Yield a line for each role that the topic has users in."""
    for relation, labels in labels_by_relation(found.users).items():
        yield f"  {relation} {safe(first_few(labels, _MAX_NAMES))}"


def gap_notes(results: Iterable[TopicUsers]) -> Iterator[str]:
    """Yield one note that lists the checks that failed for any topic."""
    if gaps := dict.fromkeys(gap_text(gap) for found in results for gap in found.gaps):
        yield f"There may be more users. Could not check {safe('; '.join(gaps))}."


def user_fields(found: TopicUsers) -> dict[str, Any]:
    """Return the fields that describe a topic's users in its JSON object."""
    return {
        "users": [_user_document(user) for user in found.users],
        "users_not_checked": [
            {"check": gap.check.name.lower().replace("_", "-"), "reason": gap.reason} for gap in found.gaps
        ],
    }


def _user_document(user: TopicUser) -> dict[str, Any]:
    return {
        "kind": str(user.kind),
        "role": str(user.role),
        "name": user.name,
        "holds": user.holds,
        "running": user.is_running,
        "evidence": user.evidence,
        "guess": user.is_guess,
    }
