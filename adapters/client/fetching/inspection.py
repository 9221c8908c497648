"""Tells compaction from damage when a fetch skips offsets, and finds the first intact batch after damage.

A broker finds an offset by walking over batch headers from the nearest index entry, and verifies none of them
(`FileRecords.searchForOffsetFromPosition`). A damaged header can make it skip a batch or the rest of a segment, which
looks like compaction. The topic's config cannot settle that: it may have changed, and may not be readable.

Once a broker has found a batch, however, it sends the bytes after it as they are. A fetch of the previous batch
therefore shows what is really in a hole, and the index leads to the batches beyond the damage.

An inspection does no I/O. It yields probes and receives their results, so that partitions can share requests.

No fetch reveals a segment that is missing, or is cut off between two batches or within its first. Nor does one
reveal a segment's first batch that claims offsets below the segment or the start of the log, or a length beyond a
file without an index entry (usual below 4 KiB). The same goes for a batch whose offsets are too low and straddle
the start of the log, so that the broker skips the batch before it.

Compaction can hide two more cases. A batch whose offsets have moved into a hole is read at the wrong offsets. A
first batch that claims a length beyond the file is missed if the second half of the skipped offsets was compacted
away, or only the last of them if the next batch exceeds 64 KiB.

If a read starts in a batch with a wrong offset and the broker returns only that batch, the damage is reported after
its records.
"""

from collections.abc import Generator
from dataclasses import field
from typing import Final, NamedTuple

from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.batches.verified import DamageKind
from ktui.adapters.client.fetching.excerpt import Excerpt
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.frozen import mutable

_PROBE_BYTES: Final = 1 << 14
_RECOVERY_BYTES: Final = 1 << 20
"""The size of a fetch across damage. It reaches a later index entry, from which normal fetches work again."""
_MAX_PROBE_BYTES: Final = 16 << 20
_COSTLY_BATCH_BYTES: Final = 1 << 16
"""Each probe into a hole returns the whole batch after it. Above this size, a hole gets only one."""
_GROWTH: Final = 4
_STEPS_BACK: Final = (1, 32, 1_024)
"""The distances at which to look for an earlier batch. The last exceeds the records in a default index interval."""
_UNKNOWN_END: Final = 1 << 62
_REJECTED: Final = "the broker returned CORRUPT_MESSAGE"
_SKIPPED: Final = "the broker skips a part of its log"


class Probe(NamedTuple):
    """A further fetch from the partition."""

    offset: int
    max_bytes: int = _PROBE_BYTES


type Probing[T] = Generator[Probe, Excerpt, T]


class Boundary(NamedTuple):
    """The end of a partition's previous response."""

    next_offset: int
    last_batch: Probe
    """The fetch that returns its last batch and the bytes after it."""
    following: bytes | None
    """The fingerprint of those bytes, if the response had them."""
    is_segment_end: bool
    unconfirmed_base: int | None
    """The base offset of its only batch, if the fetch began inside it, so that no neighbour confirms its offsets."""

    @staticmethod
    def of(excerpt: Excerpt) -> Boundary:
        last = excerpt.batches[-1]
        probe = Probe(last.base_offset, last.end - last.start + _PROBE_BYTES)
        unconfirmed = last.base_offset if last.base_offset < excerpt.offset else None
        return Boundary(
            last.last_offset + 1, probe, excerpt.fingerprint(last.end), excerpt.ends_segment, unconfirmed
        )


@mutable
class LogEvidence:
    """What the earlier responses for a partition have shown."""

    boundary: Boundary | None = None
    misplaced: set[bytes | None] = field(default_factory=set)
    """The fingerprints of batches with a wrong base offset. Without its neighbours, such a batch looks intact."""


class Finding(NamedTuple):
    """The excerpt to deliver for a fetch."""

    excerpt: Excerpt
    cause: str | None = None
    """The damage that hides the offsets before its first batch or, if it has none, up to the end of the log."""
    is_cleaned: bool = False
    """Whether compaction has removed every batch up to the end of the log."""


class Inspection:
    """The examination of one partition's response. Consecutive, intact batches need no probe."""

    def __init__(self, served: Excerpt, evidence: LogEvidence, *, read_committed: bool) -> None:
        boundary = evidence.boundary
        self._served = served
        self._offset = served.offset
        self._boundary = boundary if boundary is not None and boundary.next_offset == served.offset else None
        self._read_committed = read_committed
        self._misplaced = evidence.misplaced

    def run(self, *, is_exhausted: bool) -> Probing[Finding]:
        """Explain the response. `is_exhausted` says that it is empty because the broker found no batch."""
        offset = self._offset
        served = yield from self._check_offsets(self._served)
        first = served.first_from(offset)
        cause = _REJECTED if served.header.error else served.damage_at(offset)
        if first is None and (cause or served.damage):
            return (yield from self._recover(served, cause or served.damage[-1].kind))
        if first is None and is_exhausted:
            return (yield from self._explain_hole(served, served.readable_end(self._read_committed)))
        if first is not None and cause is None and self._has_doubtful_start(served):
            return (yield from self._explain_hole(served, first.base_offset))
        return Finding(served)

    def later_probes(self) -> list[Probe]:
        """Return the probes for a hole between segments. They depend on no other, so they can be sent at once."""
        if self._boundary is None or not self._served.batches or not self._has_doubtful_start(self._served):
            return []
        return self._probes_inside(self._served.batches[0].base_offset)

    def _has_doubtful_start(self, served: Excerpt) -> bool:
        """Return whether the broker may have skipped a batch, or the first batch may have a base offset too low."""
        first, *second = served.batches[:2]
        if first.base_offset == self._offset or first.last_offset < self._offset:
            return False
        if first.base_offset > self._offset:
            return self._boundary is None or self._boundary.following != served.fingerprint(first.start)
        following = second[0].base_offset if second else served.rest_offset
        return self._boundary is not None or following not in (None, first.last_offset + 1)

    def _check_offsets(self, excerpt: Excerpt) -> Probing[Excerpt]:
        """Drop misplaced batches. A last batch after a hole needs a probe, because no successor confirms it."""
        out_of_order = (damage for damage in excerpt.damage if damage.kind is DamageKind.OFFSET)
        self._misplaced.update(excerpt.fingerprint(damage.start) for damage in out_of_order)
        excerpt = excerpt.without(self._misplaced)
        if not excerpt.batches:
            return excerpt
        last = excerpt.batches[-1]
        fingerprint = excerpt.fingerprint(last.start)
        if excerpt.rest_offset is not None and excerpt.rest_offset > last.last_offset:
            return excerpt
        if last.base_offset <= excerpt.before_last or excerpt.damage_at(last.base_offset - 1):
            return excerpt
        probed = yield Probe(last.last_offset, last.end - last.start + _PROBE_BYTES)
        is_contradicted = probed.rest_offset is not None and probed.rest_offset <= last.last_offset
        if not probed.size or (probed.find(fingerprint) and not is_contradicted):
            return excerpt
        again = yield Probe(excerpt.before_last)
        if again.fingerprint(again.header.start) != fingerprint:
            return excerpt  # The log cleaner has just rewritten the batch.
        self._misplaced.add(fingerprint)
        return excerpt.without(self._misplaced)

    def _explain_hole(self, served: Excerpt, hole_end: int) -> Probing[Finding]:
        """Look for bytes in the log between the requested offset and `hole_end`. Compaction leaves none."""
        offset = self._offset
        compacted = Finding(served, is_cleaned=not served.batches)
        if hole_end > offset and (yield from self._follows_shifted_batch()):
            return Finding(served, DamageKind.OFFSET)
        is_new_segment = hole_end > offset and self._boundary is not None and self._boundary.is_segment_end
        if not is_new_segment and (earlier := (yield from self._read_from_before(hole_end))) is not None:
            first = earlier.first_from(offset)
            cause = earlier.damage_at(offset)
            if cause is not None:
                return Finding(earlier) if first else (yield from self._search(earlier, cause))
            if first is not None:
                return Finding(earlier) if first.base_offset < hole_end else compacted
            if earlier.batches and (yield from self._overlaps(served, earlier.batches[-1])):
                self._misplaced.add(served.fingerprint(served.batches[0].start))
                return (yield from self._recover(served.without(self._misplaced), DamageKind.OFFSET))
            if earlier.rest_offset == hole_end:
                return compacted
        if (inside := (yield from self._look_inside(hole_end))) is None:
            return compacted
        # Damage gives the same response every time. Storage that was merely slow does not.
        if not served.size and (again := (yield Probe(offset))).size:
            self._served = again
            return (yield from self.run(is_exhausted=False))
        return (yield from self._search(min(served, inside, key=self._resumes_at), _SKIPPED))

    def _look_inside(self, hole_end: int) -> Probing[Excerpt | None]:
        """Return any bytes that the index finds in a hole. A fetch from before it never crosses into a segment."""
        for probe in self._probes_inside(hole_end):
            inside = yield probe
            first = inside.first_from(self._offset)
            if (first is not None and first.base_offset < hole_end) or inside.damage_at(probe.offset):
                return inside
        return None

    def _probes_inside(self, hole_end: int) -> list[Probe]:
        """Return the probes into a hole, with room for the batch after it, so that none has to be repeated."""
        following = self._served.first_from(hole_end)
        size = _PROBE_BYTES if following is None else following.end - following.start
        offsets = [hole_end - 1]
        if size <= _COSTLY_BATCH_BYTES:
            # Compaction may have emptied the last offsets of a skipped segment.
            offsets.append((self._offset + hole_end) // 2)
        return [Probe(offset, size) for offset in dict.fromkeys(offsets) if self._offset < offset < hole_end]

    def _follows_shifted_batch(self) -> Probing[bool]:
        """Return whether the batch in which the read began overlaps its predecessor, and so belongs in the hole."""
        base = None if self._boundary is None else self._boundary.unconfirmed_base
        if base is None or base <= max(0, self._served.header.log_start):
            return False
        previous = (yield Probe(base - 1)).first_from(base - 1)
        return previous is not None and previous.base_offset < base <= previous.last_offset < self._offset - 1

    def _overlaps(self, served: Excerpt, previous: RecordBatch) -> Probing[bool]:
        """Return whether the first batch has moved into the previous batch's offsets, leaving a hole behind.

        The overlap alone proves nothing on servers that assemble their batches for each response.
        """
        if not served.batches or served.batches[0].base_offset > previous.last_offset:
            return False
        after = served.batches[0].last_offset + 1
        return self._resumes_at((yield Probe(after))) > after

    def _recover(self, served: Excerpt, cause: str) -> Probing[Finding]:
        """Find the first intact batch after a response that had only damage."""
        wider: Excerpt | None
        if served.size:
            wider = yield from self._widen(served, served.size, _UNKNOWN_END)
        else:
            wider = yield from self._read_from_before(_UNKNOWN_END)
        best = wider or served
        cause = best.damage_at(self._offset) or cause
        return (
            Finding(best, cause) if best.first_from(self._offset) else (yield from self._search(best, cause))
        )

    def _read_from_before(self, hole_end: int) -> Probing[Excerpt | None]:
        """Return the log from an earlier batch up to the requested offset, or None if no such batch is near."""
        offset = self._offset
        log_start = max(0, self._served.header.log_start)
        probes = [] if self._boundary is None else [self._boundary.last_batch]
        probes += [Probe(min(offset, hole_end) - step) for step in _STEPS_BACK]
        for probe in dict.fromkeys(one._replace(offset=max(log_start, one.offset)) for one in probes):
            if probe.offset >= offset:
                break
            excerpt = yield probe
            if excerpt.damage_at(probe.offset) or (
                excerpt.batches and excerpt.batches[0].base_offset < min(offset, hole_end)
            ):
                return (yield from self._widen(excerpt, probe.max_bytes, hole_end))
        return None

    def _widen(self, excerpt: Excerpt, max_bytes: int, hole_end: int) -> Probing[Excerpt]:
        """Repeat a fetch with growing sizes until it reaches the requested offset or the end of its segment."""
        while True:
            if excerpt.first_from(self._offset) is None and excerpt.rest_offset != hole_end:
                excerpt = yield from self._check_rest(excerpt)
            excerpt = yield from self._check_offsets(excerpt)
            is_reached = excerpt.first_from(self._offset) is not None or excerpt.rest_offset == hole_end
            needed = _RECOVERY_BYTES if excerpt.damage else 0
            is_segment_end = excerpt.size < max_bytes
            if (is_reached and max_bytes >= needed) or is_segment_end or max_bytes >= _MAX_PROBE_BYTES:
                return excerpt
            max_bytes = min(_MAX_PROBE_BYTES, max(needed, _GROWTH * excerpt.size))
            wider = yield Probe(excerpt.offset, max_bytes)
            if not wider.size:
                return excerpt
            excerpt = wider

    def _check_rest(self, excerpt: Excerpt) -> Probing[Excerpt]:
        """Mark an unfinished last batch as damage if the broker cannot return it whole either."""
        if excerpt.rest == excerpt.header.end or not excerpt.batches:
            return excerpt
        rest = excerpt.data[excerpt.rest : excerpt.header.end]
        following = yield Probe(excerpt.batches[-1].last_offset + 1)
        if following.data.startswith(rest, following.header.start, following.header.end):
            return excerpt
        again = yield Probe(excerpt.offset, excerpt.size)
        if not again.data.endswith(rest, again.header.start, again.header.end):
            return excerpt  # The log cleaner or retention has just removed the batch.
        return Excerpt.read(excerpt.offset, excerpt.data, excerpt.header, is_whole=True)

    def _search(self, best: Excerpt, cause: str) -> Probing[Finding]:
        """Find the first batch after the damage that the broker can locate, by galloping and then bisecting."""
        low = self._offset
        high = self._resumes_at(best)
        step = 1
        while low + 1 < high:
            middle = min(low + step, (low + high) // 2)
            step = 2 * step
            probed = yield from self._check_offsets((yield Probe(middle)))
            if self._resumes_at(probed) < self._resumes_at(best):
                best = probed
                high = min(high, self._resumes_at(probed))
            elif probed.header.error and probed.header.error != ErrorCode.CORRUPT_MESSAGE:
                high = middle  # The offset is beyond the end of the log.
            else:
                low = middle
        return Finding(best, cause)

    def _resumes_at(self, excerpt: Excerpt) -> int:
        """Return the offset at which reading would continue with this excerpt."""
        if (first := excerpt.first_from(self._offset)) is not None:
            return first.base_offset
        return _UNKNOWN_END if excerpt.header.error else excerpt.readable_end(self._read_committed)
