"""The Kafka versions that a sandbox can run, and what each of them can do."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import Final

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.spec import Mode, SandboxSpec, Security

NEWEST: Final[Mapping[Mode, str]] = MappingProxyType({Mode.KRAFT: "4.4.0", Mode.ZOOKEEPER: "3.9.2"})
"""What runs unless a version is asked for; 3.9 is the last with ZooKeeper."""

VERSIONS: Final[Mapping[str, tuple[Mode, ...]]] = MappingProxyType({
    "2.4.1": (Mode.ZOOKEEPER,),
    "2.8.2": (Mode.ZOOKEEPER,),
    "3.3.2": (Mode.KRAFT, Mode.ZOOKEEPER),
    "3.6.2": (Mode.KRAFT, Mode.ZOOKEEPER),
    "3.9.2": (Mode.KRAFT, Mode.ZOOKEEPER),
    "4.0.1": (Mode.KRAFT,),
    "4.1.1": (Mode.KRAFT,),
    "4.4.0": (Mode.KRAFT,),
})  # fmt: skip
"""Every version with a lock file, and the kinds of cluster that it can be. In 2.8 KRaft was a preview."""

_NAMES: Final = {Mode.KRAFT: "KRaft", Mode.ZOOKEEPER: "ZooKeeper"}
_DYNAMIC_QUORUM: Final = (3, 9)
"""Controllers can be added and removed (KIP-853); before, every node's file names them all."""
_MIGRATION: Final = (3, 6)
_SECURED: Final = {Mode.ZOOKEEPER: (3, 3), Mode.KRAFT: (3, 5)}
"""Since when brokers read PEM files whose keys have no password, and make SCRAM users on request."""


def exact_version(asked: str) -> str:
    """The version that is meant: `2.4` is the 2.4.x that there is. SandboxError names all."""
    for version in VERSIONS:
        if asked in (version, version.rpartition(".")[0]):
            return version
    raise SandboxError(f"Kafka {asked} is not available in the sandbox; choose one of {', '.join(VERSIONS)}")


def version_of(spec: SandboxSpec) -> str:
    """The exact version that a new sandbox of this spec runs. SandboxError when it cannot be like that."""
    version = exact_version(spec.kafka_version or NEWEST[spec.mode])
    if spec.mode not in VERSIONS[version]:
        fitting = ", ".join(other for other, modes in VERSIONS.items() if spec.mode in modes)
        raise SandboxError(
            f"the sandbox cannot run Kafka {version} with {_NAMES[spec.mode]}; choose one of {fitting}"
        )
    if spec.security is not Security.PLAINTEXT and _numbers(version) < _SECURED[spec.mode]:
        oldest = ".".join(map(str, _SECURED[spec.mode]))
        raise SandboxError(
            f"--security requires Kafka {oldest} or newer with {_NAMES[spec.mode]}, not {version}"
        )
    return version


def has_dynamic_quorum(version: str) -> bool:
    """Whether KRaft controllers find each other through any of them."""
    return _numbers(version) >= _DYNAMIC_QUORUM


def can_migrate(version: str) -> bool:
    """Whether a ZooKeeper cluster of this version can become a KRaft cluster."""
    return _numbers(version) >= _MIGRATION


def _numbers(version: str) -> tuple[int, ...]:
    return tuple(map(int, version.split(".")))
