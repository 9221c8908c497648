"""The names that Kafka Streams gives to its internal topics."""

import re
from typing import Final

REPARTITION_NAME: Final = re.compile(r"-repartition$|-subscription-(registration|response)(-\d+)?-topic$")
"""The second form belongs to foreign-key joins."""
