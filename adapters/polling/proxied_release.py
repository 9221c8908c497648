"""Corrects a broker's inferred release for a proxy that hides its newer APIs."""

from ktui.adapters.client.requests.api_versions import METADATA_VERSION, ApiVersions
from ktui.adapters.polling.releases import infer_release, metadata_version_text


def infer_broker_release(versions: ApiVersions) -> str | None:
    """Return `infer_release`, or a result such as "4.4+" if the metadata version needs a newer release.

    A proxy that understands the protocol offers only the API versions that it knows.
    """
    release = infer_release(versions.ranges)
    level = versions.finalized_features.get(METADATA_VERSION, 0)
    needed = metadata_version_text(level).partition("-")[0]
    if release is None or not (release[0].isdigit() and needed[0].isdigit()):
        return release
    newest, oldest = ([*map(int, each.split("."))] for each in (release.rpartition("-")[2], needed))
    return f"{needed}+" if newest < oldest else release
