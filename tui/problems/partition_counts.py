"""Lists the partition counts of a problem's impact under Kafka's terms."""

from typing import Final

from ktui.adapters.problems.model import ProblemImpact

PROBABLY_UNDER: Final = "probably under min ISR"
MAY_REJECT: Final = "may reject writes"


def under_min_isr(impact: ProblemImpact) -> str:
    """Return the state of the partitions that reject writes, which is uncertain if it rests on saved configs."""
    return "under min ISR" if impact.config_age_s is None else PROBABLY_UNDER


def impact_counts(impact: ProblemImpact) -> list[tuple[int, str]]:
    """Return the counts that are not zero and their states, worst first. Under-replicated is the total."""
    at_min_isr = impact.one_from_refusing + impact.one_from_offline - impact.may_refuse_writes
    under_replicated = impact.under_replicated
    if not under_replicated and impact.lack_a_copy:  # Older recordings have only the counts by worst state.
        under_replicated = impact.refuse_writes + at_min_isr + impact.lack_a_copy
    counts = (
        (impact.offline, "offline"),
        (impact.refuse_writes, under_min_isr(impact)),
        (impact.may_refuse_writes, MAY_REJECT),
        (at_min_isr, "at min ISR"),
        (under_replicated, "under-replicated"),
    )
    return [(count, state) for count, state in counts if count]
