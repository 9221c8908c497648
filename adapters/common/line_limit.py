"""The length at which a terminal in canonical mode silently cuts a line."""

import sys
from typing import Final

MAX_CANONICAL_BYTES: Final = 4095 if sys.platform == "linux" else 1023
