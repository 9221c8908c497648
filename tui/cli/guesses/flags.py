"""The flags of other tools that mean the same in every command. `kafka_flags.py` applies them."""

import re
from collections.abc import Container, Mapping
from typing import Final

SHORT_FLAGS: Final = {
    "-t": "--topic", "-g": "--group", "-G": "--group", "-k": "--key", "-K": "--key-separator", "-H": "--header",
    "-r": "--replication-factor", "-o": "--output", "-J": "--json", "-j": "--json", "-F": "--command-config",
    "-w": "--watch", "-A": "--all", "-a": "--all", "-y": "--yes", "-v": "--verbose",
}  # fmt: skip

ALIASES: Final[Mapping[str, tuple[str, ...]]] = {
    **dict.fromkeys(
        ("--broker-list", "--bootstrap-servers", "--bootstrap", "--server", "--servers"),
        ("--bootstrap-server",),
    ),
    **dict.fromkeys(("--consumer.config", "--producer.config", "--admin.config"), ("--command-config",)),
    "--zk-tls-config-file": ("--zk-config",),
    "--context": ("--profile",),
    "--since": ("--from",),
    "--from": ("--since",),
    **dict.fromkeys(
        ("--max", "--max-messages", "--first", "--limit", "--num", "--head"), ("--max", "--first", "--top")
    ),
    **dict.fromkeys(("--replication", "--rf"), ("--replication-factor",)),
    **dict.fromkeys(("--no-internal", "--hide-internal"), ("--exclude-internal",)),
    "--topics": ("--topic",),
    "--registry": ("--schema-registry",),
}
"""Other names for an option. The first option that the command has applies."""

_EVERYTHING: Final = ("--all", "--detailed", "--details", "--wide")
IMPLIED: Final[Mapping[str, tuple[str, ...]]] = {
    "tail": ("-C", "-e", "-q", "--exit"),
    "produce": ("-P",),
    "events": ("-f", "--follow", "--watch"),
    "topic list": (*_EVERYTHING, "--internal", "-i", "--all-topics"),
    "topic describe": (*_EVERYTHING, "--verbose", "--partitions", "--offsets", "--configs"),
    "group describe": ("--members", "--offsets", "--state", "--verbose", "--lag"),
    **dict.fromkeys(("broker list", "partition list"), _EVERYTHING),
    **dict.fromkeys(("acl list", "user list", "quota list", "connector list", "schema list"), ("--all",)),
    "quorum describe": ("--status", "--replication"),
}
"""The flags that ask for what a command does anyway."""

_SECURITY: Final = re.compile(
    r"-X|--(?:sasl|ssl|tls|security|cacert|cert|username|password|user$|insecure).*"
)
_MODES: Final = {
    "-L": "Use 'ktui broker list' and 'ktui partition list', or 'ktui topic describe TOPIC'.",
    "-C": "Use 'ktui tail TOPIC'.",
    "--from-beginning": "Use 'ktui tail TOPIC'.",
    "-P": "Use 'ktui produce TOPIC'.",
    "-Q": "Use 'ktui topic describe TOPIC' for offsets, or 'ktui tail TOPIC --from TIME'.",
    "--group": "Use 'ktui group describe GROUP'.",
    "--reset-offsets": "Use 'ktui group reset GROUP'.",
    "--json": "Put it after a command, as in 'ktui status --json'.",
    "--output": "Use --json after a command, as in 'ktui status --json'.",
    "--verbose": "Use --version for the version, or --log-level debug for a detailed log file.",
    **{
        f"--{verb}": f"Name the resource and the action, as in 'ktui topic {verb}'."
        for verb in ("list", "describe", "create", "alter", "delete")
    },
}  # fmt: skip
"""The flags that select what kcat or a script does, given without a command."""
_HINTS: Final = (
    (("--yes", "--force", "--no-confirm", "-f"), "--confirm", "In a script, repeat the name with --confirm NAME."),
    (("--yes", "--force"), "--dry-run", "This command does not prompt. Omit the option."),
    (("--all-groups", "--all"), "--lag", "All groups are listed. Add --lag for their lag."),
    (("--config", "--config-file", "--properties"), "--command-config", "For client properties, use -c FILE."),
    (("--cluster", "--env", "--namespace"), "--profile", "Select a cluster with -p PROFILE or -b HOST:PORT."),
    (("--host", "--port", "--address", "--url"), "--bootstrap-server", "Use -b HOST:PORT."),
    (("--user",), "--principal", "Use --principal User:NAME."),
    (("--value-only", "--key-only", "--print-key", "--print-keys"), "--fields", "Use --fields, e.g. --fields value."),
    (("--limit", "-L", "--max"), "--csv", "Pipe the list to head."),
    (("--verbose", "--debug"), "--log-level", "Use --log-level debug, which writes to the log file."),
    (("--watch", "--follow"), "--profile", "For live updates, use 'ktui' or 'ktui events'."),
    (("--sort-by", "--order-by", "--reverse"), "--sort", "Use --sort COLUMN, and add :asc or :desc for the direction."),
    (("--no-headers", "--quiet", "-q", "--jq", "--sort", "--sort-by"), "--json", "Use --json, and pipe it to jq."),
)  # fmt: skip
"""Flags, an option that the command must have, and the hint."""


def general_hint(path: str, flag: str, options: Container[str]) -> str | None:
    """Return a sentence that names the equivalent of a flag that has no translation, or None."""
    if not path and flag in _MODES:
        return _MODES[flag]
    if hint := next((hint for flags, needed, hint in _HINTS if flag in flags and needed in options), None):
        return hint
    if _SECURITY.fullmatch(flag) and "--command-config" in options and "--password-file" not in options:
        return "Put TLS and SASL properties in a file, and pass it with -c FILE."
    return None
