"""The Kafka versions that a sandbox can run, and the features of each."""

import re
from collections.abc import Mapping
from typing import Final

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSecurity, SandboxSpec

NEWEST: Final[Mapping[SandboxMode, str]] = frozendict(
    {SandboxMode.KRAFT: "4.4.0", SandboxMode.ZOOKEEPER: "3.9.2"}
)
"""The default version for each mode. 3.9 is the last version that supports ZooKeeper."""

VERSIONS: Final[Mapping[str, tuple[SandboxMode, ...]]] = frozendict({
    "2.4.1": (SandboxMode.ZOOKEEPER,),
    "2.8.2": (SandboxMode.ZOOKEEPER,),
    "3.3.2": (SandboxMode.KRAFT, SandboxMode.ZOOKEEPER),
    "3.6.2": (SandboxMode.KRAFT, SandboxMode.ZOOKEEPER),
    "3.9.2": (SandboxMode.KRAFT, SandboxMode.ZOOKEEPER),
    "4.0.1": (SandboxMode.KRAFT,),
    "4.1.1": (SandboxMode.KRAFT,),
    "4.4.0": (SandboxMode.KRAFT,),
})  # fmt: skip
"""Every version that has a lock file, with the modes that it supports. In 2.8, KRaft was only a preview."""

_MODE_LABELS: Final = {SandboxMode.KRAFT: "KRaft", SandboxMode.ZOOKEEPER: "ZooKeeper"}
_MIN_DYNAMIC_QUORUM_VERSION: Final = (3, 9)
"""The first version that can add and remove controllers (KIP-853). Before it, every node's config lists them all."""
_MIN_RELEASE_VERSION: Final = (3, 3)
_MIN_SECURED_VERSIONS: Final = {SandboxMode.ZOOKEEPER: (3, 3), SandboxMode.KRAFT: (3, 5)}
"""The first version in each mode that reads PEM files with unencrypted keys and creates SCRAM users through the API.
"""


def exact_version(requested: str) -> str:
    """Resolve a version such as `2.4` to the available patch release. Raises SandboxError if there is none."""
    for version in VERSIONS:
        if requested in (version, version.rpartition(".")[0]):
            return version
    raise SandboxError(
        f"Kafka {requested} is not available in the sandbox; choose one of {', '.join(VERSIONS)}"
    )


def resolve_version(spec: SandboxSpec) -> str:
    """Return the exact Kafka version for a new sandbox.

    Raises SandboxError if the version is unavailable, or does not support the spec's mode or security.
    """
    version = exact_version(spec.kafka_version or NEWEST[spec.mode])
    if spec.mode not in VERSIONS[version]:
        supported = ", ".join(other for other, modes in VERSIONS.items() if spec.mode in modes)
        raise SandboxError(
            f"the sandbox cannot run Kafka {version} with {_MODE_LABELS[spec.mode]}; choose one of {supported}"
        )
    if (
        spec.security is not SandboxSecurity.PLAINTEXT
        and _parse_version(version) < _MIN_SECURED_VERSIONS[spec.mode]
    ):
        oldest = ".".join(map(str, _MIN_SECURED_VERSIONS[spec.mode]))
        raise SandboxError(
            f"--security requires Kafka {oldest} or newer with {_MODE_LABELS[spec.mode]}, not {version}"
        )
    if spec.release_version is not None:
        _check_release_version(spec.release_version, spec.mode, version)
    return version


def _check_release_version(release: str, mode: SandboxMode, version: str) -> None:
    """Raise SandboxError unless this Kafka version can format storage with the feature levels of `release`."""
    if mode is not SandboxMode.KRAFT:
        raise SandboxError(
            "--release-version needs KRaft. With ZooKeeper, use --broker-property inter.broker.protocol.version=VERSION"
        )
    is_release = re.fullmatch(r"[0-9]{1,2}\.[0-9]{1,2}", release) is not None
    if not is_release or not _MIN_RELEASE_VERSION <= _parse_version(release) <= _parse_version(version):
        raise SandboxError(
            f"--release-version must be a release from 3.3 to {version.rpartition('.')[0]}, not {release}"
        )


def has_dynamic_quorum(version: str) -> bool:
    """Return whether this Kafka version supports a dynamic KRaft quorum, which is found through bootstrap servers."""
    return _parse_version(version) >= _MIN_DYNAMIC_QUORUM_VERSION


def _parse_version(version: str) -> tuple[int, ...]:
    return tuple(map(int, version.split(".")))
