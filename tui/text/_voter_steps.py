"""The steps that make a controller with a new disk a voter again."""

from __future__ import annotations


def replace_voter_steps(controller: int | None, old_directory_id: str | None) -> tuple[str, str]:
    """Return the two steps. The old voter goes first, because Kafka rejects a second voter with the same ID."""
    tool = "kafka-metadata-quorum --bootstrap-server HOST:PORT"
    return (
        f"run {tool} remove-controller --controller-id {controller} "
        f"--controller-directory-id {old_directory_id}",
        f"run {tool} --command-config FILE add-controller with the config of controller {controller}",
    )
