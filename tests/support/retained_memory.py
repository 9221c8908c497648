"""Measures the memory that objects retain."""

import gc
import sys
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Final

_CODE_TYPES: Final = (type, ModuleType, FunctionType, BuiltinFunctionType)


def retained_bytes(*roots: object) -> int:
    """Return the size of all objects reachable from the roots, except classes, modules and functions."""
    seen: set[int] = set()
    waiting = list(roots)
    total = 0
    while waiting:
        each = waiting.pop()
        if id(each) in seen or isinstance(each, _CODE_TYPES):
            continue
        seen.add(id(each))
        total += sys.getsizeof(each)
        waiting += gc.get_referents(each)
    return total
