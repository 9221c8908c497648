"""Lists the partition counts of a problem's impact under Kafka's terms."""

from __future__ import annotations

from ktui.adapters.problems.model import ProblemImpact


def impact_counts(effect: ProblemImpact) -> list[tuple[int, str]]:
    """Return the counts that are not zero and their states, worst first. Under-replicated is the total."""
    at_min_isr = effect.one_from_refusing + effect.one_from_offline
    under_replicated = effect.under_replicated
    if not under_replicated and effect.lack_a_copy:  # Older recordings have only the counts by worst state.
        under_replicated = effect.refuse_writes + at_min_isr + effect.lack_a_copy
    counts = (
        (effect.offline, "offline"),
        (effect.refuse_writes, "under min ISR"),
        (at_min_isr, "at min ISR"),
        (under_replicated, "under-replicated"),
    )
    return [(count, state) for count, state in counts if count]
