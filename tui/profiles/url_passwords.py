"""Passwords in a profile's URLs: taken from the environment, or withheld if other users can read the file."""

import os
import re
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final
from urllib.parse import quote

from ktui.adapters.common.web_address import parse_web_addresses, refusal_in, refusing_password
from ktui.tui.profiles.alert_table import NAME as ALERTS
from ktui.tui.profiles.profile import Profile
from ktui.tui.profiles.secret_sources import is_open_to_others
from ktui.tui.profiles.table import ConfigTable

_PASSWORD: Final = re.compile(r"(?P<user>://[^/?#:]*:)(?P<password>[^/?#]+)@")
_VARIABLE: Final = re.compile(r"\$\{(\w+)\}")
_PROXY_URL: Final = re.compile(r"\s*\w+://")
_URL_VARIABLES: Final = {"schema_registry": "KTUI_SCHEMA_REGISTRY", ALERTS: "KTUI_ALERT"}
"""The variables that supply a whole URL, however the profile is selected."""


def with_url_passwords(profile: Profile, table: ConfigTable) -> Profile:
    """Resolve the passwords in a profile's URLs. One that is unusable fails only the use of its URL."""

    def resolve(setting: str, text: str) -> str:
        return _PASSWORD.sub(partial(_resolve_password, table, setting), text)

    via = profile.via
    workers = [resolve("kafka_connect", url) for url in table.get_strings("kafka_connect")]
    return replace(
        profile,
        via=resolve("via", via) if via and _PROXY_URL.match(via) else via,
        schema_registry=profile.schema_registry and resolve("schema_registry", profile.schema_registry),
        connect=parse_web_addresses(workers, "kafka_connect: expected a URL"),
        metrics_template=profile.metrics_template and resolve("metrics", profile.metrics_template),
        metrics_urls={broker: resolve("metrics", url) for broker, url in profile.metrics_urls.items()},
        alerts=tuple(
            replace(entry, values={ALERTS: resolve(ALERTS, url)})
            if isinstance(url := entry.values[ALERTS], str)
            else entry
            for entry in profile.alerts
        ),
    )


def url_refusals(profile: Profile) -> list[str]:
    """Return the reasons why some of the profile's URLs cannot be used."""
    urls = (
        profile.via,
        profile.schema_registry,
        profile.metrics_template,
        *profile.metrics_urls.values(),
        *(entry.values[ALERTS] for entry in profile.alerts),
    )
    reasons = [refusal_in(url) for url in urls if isinstance(url, str)]
    reasons += [worker.refusal for worker in profile.connect]
    return list(dict.fromkeys(filter(None, reasons)))


def _resolve_password(table: ConfigTable, setting: str, match: re.Match[str]) -> str:
    """Return a URL's credentials with the password, or with the reason why it cannot be used."""
    if variable := _VARIABLE.fullmatch(match["password"]):
        if password := os.environ.get(variable[1], "").strip("\r\n"):
            return f"{match['user']}{quote(password, safe='', errors='surrogateescape')}@"
        reason = f"the environment variable {variable[1]} is not set"
    elif is_open_to_others(Path(table.file)):
        reason = (
            "the URL has a password, but the file is accessible to other users. Restrict it with chmod 600, or "
            "replace the password with ${NAME} and set the environment variable NAME"
        )
        if setting in _URL_VARIABLES:
            reason += f", or move the URL to {_URL_VARIABLES[setting]}"
    else:
        return match[0]
    return f"{match['user']}{refusing_password(str(table.error(setting, reason)))}@"
