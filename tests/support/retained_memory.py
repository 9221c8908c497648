"""How much memory hangs on some objects."""

from __future__ import annotations

import gc
import sys
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Final

_OF_THE_PROGRAM: Final = (type, ModuleType, FunctionType, BuiltinFunctionType)


def held_bytes(*roots: object) -> int:
    """Of everything that can be reached from them, each object once; the program itself is left out."""
    seen: set[int] = set()
    waiting, total = list(roots), 0
    while waiting:
        each = waiting.pop()
        if id(each) in seen or isinstance(each, _OF_THE_PROGRAM):
            continue
        seen.add(id(each))
        total += sys.getsizeof(each)
        waiting += gc.get_referents(each)
    return total
