"""The preview and warnings that the resend form shows before the record is sent."""

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.records.resend.draft import EditResult, ResendDraft
from ktui.adapters.records.resend.lookups import NewerRecords
from ktui.adapters.records.resend.parts import EditFormat
from ktui.tui.text.formats import first_few
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone

_MAX_DIFFERENCES: Final = 3
"""The maximum number of differences that are listed individually."""
_MAX_GROUP_NAMES: Final = 4


def difference_lines(draft: ResendDraft, edited: EditResult) -> Iterator[Line]:
    """Yield lines that describe how the edited record differs from the original, and warn of lossy re-encoding."""
    for name, part in (("key", draft.key), ("value", draft.value)):
        if part.form is EditFormat.FIXED:
            yield (TextRun(safe(f"The {name} is sent unchanged: {part.note}."), Tone.MUTED),)
    if edited.record is None:
        return
    changes = edited.differences
    old = draft.original
    new = edited.record
    if not changes:
        yield (TextRun("The same key, value and headers, with a new timestamp.", Tone.MUTED),)
    for change in changes[:_MAX_DIFFERENCES]:
        yield (TextRun(f"~ {safe(change)}", Tone.ACCENT),)
    if len(changes) > _MAX_DIFFERENCES:
        yield (TextRun(f"~ and {len(changes) - _MAX_DIFFERENCES:,} more", Tone.ACCENT),)
    if (new.value != old.value and not draft.value.is_exact) or (
        new.key != old.key and not draft.key.is_exact
    ):
        yield (
            TextRun("▲ Re-encoding does not reproduce the original, so other fields may differ.", Tone.WARN),
        )


def consumer_warning_lines(
    draft: ResendDraft, edited: EditResult, groups: Sequence[str], *, is_complete: bool
) -> Iterator[Line]:
    """Yield a line that says which consumer groups will see the resent record.

    `groups` are the groups that are known to consume the target topic.
    """
    record = draft.original
    topic = safe(edited.topic)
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
            TextRun(
                f"▲ {subject} will see this record{twice if edited.topic == record.topic else ''}.{others}",
                Tone.WARN,
            ),
        )
    elif is_complete:
        yield (
            TextRun(f"No group consumes {topic}. Consumers without a group cannot be detected.", Tone.MUTED),
        )
    else:
        yield (TextRun(f"▲ The consumers of {topic} are unknown.", Tone.WARN),)


def newer_records_line(found: NewerRecords | None, *, is_compacted: bool) -> Line:
    """Format the result of the check for newer records with the same key. `found` is None while the check runs."""
    if found is None:
        return (TextRun("Checking for newer records with this key…", Tone.MUTED),)
    if not found.found:
        if found.is_all:
            return (TextRun("The partition has no newer record with this key.", Tone.MUTED),)
        return (TextRun("▲ Could not check for newer records with this key.", Tone.WARN),)
    count = f"{'' if found.is_all else 'at least '}{counted(found.found, 'newer record')}"
    consequence = (
        "compaction will keep the resent record instead"
        if is_compacted
        else "the resent record will become the latest"
    )
    return (TextRun(f"▲ This key has {count}: {consequence}.", Tone.BAD if is_compacted else Tone.WARN),)
