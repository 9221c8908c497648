"""Connector settings that several tests share."""

from __future__ import annotations

from typing import Final

TEXT: Final = "value.converter=org.apache.kafka.connect.storage.StringConverter"
