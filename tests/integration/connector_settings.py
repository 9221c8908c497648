"""Connector settings that several tests share."""

from typing import Final

TEXT: Final = "value.converter=org.apache.kafka.connect.storage.StringConverter"
