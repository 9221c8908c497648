"""Finds the names in a broker change that no broker reads. Kafka stores any name, because a plugin may read it."""

from collections.abc import Collection, Iterable, Iterator
from difflib import get_close_matches
from typing import Final

from ktui.adapters.changes.configs.state import ConfigState
from ktui.adapters.changes.harms import Harm, HarmKind
from ktui.adapters.changes.reassignments.throttle import RATE_CONFIGS
from ktui.adapters.client.requests.config_values import ConfigResourceType
from ktui.adapters.client.requests.topic_defaults import PARENTS

_UNLISTED: Final = (*RATE_CONFIGS, "replica.alter.log.dirs.io.max.bytes.per.second")
"""The valid configs that a broker may list only once they are set, as it does those of a single listener."""
_SIMILARITY: Final = 0.85


def unknown_keys(state: ConfigState, keys: Iterable[str]) -> list[str]:
    """Return the keys that no broker knows. There are none if no broker's list could be read."""
    listed = _listed_names(state)
    return [key for key in keys if listed and not _is_known(key, listed)]


def unknown_key_harms(state: ConfigState) -> Iterator[Harm]:
    for key in unknown_keys(state, state.sets):
        if is_topic_only_config(key):
            advice = f"It is a topic config, which brokers call {PARENTS[key][0]}."
        elif similar := get_close_matches(key, _listed_names(state), n=1, cutoff=_SIMILARITY):
            advice = f"Did you mean {similar[0]}?"
        else:
            advice = "Check the name, and that this Kafka version has the config."
        text = f"No broker has a config named {key}, so it has no effect unless a plugin reads it. {advice}"
        yield Harm(HarmKind.SET_UNKNOWN_CONFIG, text, key)


def is_topic_only_config(key: str) -> bool:
    """Return whether this is a topic config that has another name on brokers."""
    return key in PARENTS and key not in PARENTS[key]


def _listed_names(state: ConfigState) -> set[str]:
    if state.owner.kind is not ConfigResourceType.BROKER:
        return set()
    return {name for configs in state.brokers.values() for name in configs or ()}


def _is_known(key: str, listed: Collection[str]) -> bool:
    if is_topic_only_config(key):  # A broker lists any name that has been stored.
        return False
    if key in listed or key in _UNLISTED:
        return True
    return key.startswith("listener.name.") and any(key.endswith(f".{name}") for name in listed)
