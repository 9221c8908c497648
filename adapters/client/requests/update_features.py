"""UpdateFeatures (57): raises the finalized feature levels of a KRaft cluster."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult

_UPGRADE: Final = 1
"""`FeatureUpdate.UpgradeType`. The controller then refuses to lower a level."""
_FIRST_WITH_VALIDATION: Final = 1
"""Version 0 has no `validate_only`, and would apply the change."""


async def update_features(
    link: Link, levels: Mapping[str, int], *, validate_only: bool, timeout_s: float
) -> ChangeResult:
    """Raise these features' levels, and return the first error, if any. Even validation needs Alter on Cluster."""
    request = {
        "timeout": timedelta(seconds=timeout_s),
        "feature_updates": [
            {"feature": feature, "max_version_level": level, "upgrade_type": _UPGRADE}
            for feature, level in levels.items()
        ],
        "validate_only": validate_only,
    }
    response = await exchange(link, ApiKey.UPDATE_FEATURES, request, lowest=_FIRST_WITH_VALIDATION)
    entries = (response, *getattr(response, "results", ()))
    return ChangeResult.from_entry(next((entry for entry in entries if entry.error_code), response))
