"""The note that a backup carries about groups that kept committing while it was taken."""

from collections.abc import Collection, Iterator
from typing import Final

ACTIVE_GROUPS: Final = "Groups that were active when their offsets were saved may read some records again"


def active_group_notes(groups: Collection[str]) -> Iterator[str]:
    """Yield a note about the groups that may have committed newer offsets than the backup has."""
    if groups:
        yield f"{ACTIVE_GROUPS} after a restore: {', '.join(sorted(groups))}."
