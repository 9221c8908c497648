"""Describes where a producer's transaction is open."""

from collections.abc import Mapping

from ktui.tui.text.formats import first_few, number


def describe_open_offsets(
    offsets: Mapping[int, int], limit: int | None = None, *, is_short: bool = False
) -> str:
    """Describe a transaction's first offset in each partition, as in `partition 1 from offset 1,234`.

    The short form is `p1 from 1,234`. Partitions beyond `limit` are only counted.
    """
    template = "p{} from {}" if is_short else "partition {} from offset {}"
    places = [template.format(index, number(offset)) for index, offset in offsets.items()]
    return first_few(places, len(places) if limit is None else limit)
