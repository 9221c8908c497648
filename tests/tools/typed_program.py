"""A program that uses ktui as a library. `dev.py dist` checks its types against the installed wheel."""

import ktui
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.common.addresses import Address
from ktui.adapters.groups.health import assigned_partitions
from ktui.adapters.records.decoding.avro import is_plain_bytes
from ktui.frozen import frozen

version: str = ktui.__version__
port: int = Address("localhost", 9092).port
change = CreateTopic("orders", partitions=3)


@frozen
class Point:
    x: int


point = Point(x=1)
retired = assigned_partitions
is_raw: bool = is_plain_bytes("bytes")  # The stub has only what the module lists in `__all__`.
# In strict mode, this comment is an error unless mypy finds the mistake.
CreateTopic("orders", partitions="three")  # type: ignore[arg-type]
