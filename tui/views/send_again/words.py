"""The preview and warnings that the resend form shows before the record is sent."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.records.again.draft import Draft, Edited
from ktui.adapters.records.again.neighbours import Newer
from ktui.adapters.records.again.parts import Form
from ktui.tui.text.formats import counted, first_few
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, Run, Tone

_MAX_DIFFERENCES: Final = 3
"""The maximum number of differences that are listed individually."""
_MAX_GROUP_NAMES: Final = 4


def differences(draft: Draft, edited: Edited) -> Iterator[Line]:
    """Yield lines that describe how the edited record differs from the original, and warn of lossy re-encoding."""
    for name, part in (("key", draft.key), ("value", draft.value)):
        if part.form is Form.FIXED:
            yield (Run(safe(f"The {name} is sent unchanged: {part.note}."), Tone.MUTED),)
    if edited.record is None:
        return
    changes, old, new = edited.differences, draft.original, edited.record
    if not changes:
        yield (Run("The same key, value and headers, with a new timestamp.", Tone.MUTED),)
    for change in changes[:_MAX_DIFFERENCES]:
        yield (Run(f"~ {safe(change)}", Tone.ACCENT),)
    if len(changes) > _MAX_DIFFERENCES:
        yield (Run(f"~ and {len(changes) - _MAX_DIFFERENCES:,} more", Tone.ACCENT),)
    if (new.value != old.value and not draft.value.is_exact) or (
        new.key != old.key and not draft.key.is_exact
    ):
        yield (Run("▲ Re-encoding does not reproduce the original, so other fields may differ.", Tone.WARN),)


def readers(draft: Draft, edited: Edited, groups: Sequence[str], *, is_complete: bool) -> Iterator[Line]:
    """Yield a line that says which consumer groups will see the resent record.

    `groups` are the groups that are known to consume the target topic.
    """
    record, topic = draft.original, safe(edited.topic)
    others = "" if is_complete else " Other groups may be affected too."
    if groups:
        names = safe(first_few(groups, _MAX_GROUP_NAMES))
        subject = (
            f"Group {names} consumes {topic} and"
            if len(groups) == 1
            else f"Groups {names} consume {topic} and"
        )
        twice = " as well as the original" if edited.differences else " twice"
        yield (
            Run(
                f"▲ {subject} will see this record{twice if edited.topic == record.topic else ''}.{others}",
                Tone.WARN,
            ),
        )
    elif is_complete:
        yield (Run(f"No group consumes {topic}. Consumers without a group cannot be detected.", Tone.MUTED),)
    else:
        yield (Run(f"▲ The consumers of {topic} are unknown.", Tone.WARN),)


def newer(found: Newer | None, *, is_compacted: bool) -> Line:
    """Format the result of the check for newer records with the same key. `found` is None while the check runs."""
    if found is None:
        return (Run("Checking for newer records with this key…", Tone.MUTED),)
    if not found.found:
        if found.is_all:
            return (Run("The partition has no newer record with this key.", Tone.MUTED),)
        return (Run("▲ Could not check for newer records with this key.", Tone.WARN),)
    count = f"{'' if found.is_all else 'at least '}{counted(found.found, 'newer record')}"
    consequence = (
        "compaction will keep the resent record instead"
        if is_compacted
        else "the resent record will become the latest"
    )
    return (Run(f"▲ This key has {count}: {consequence}.", Tone.BAD if is_compacted else Tone.WARN),)
