"""RC2 decryption (RFC 2268), which Java 8 and OpenSSL 1 use for the certificates in a PKCS12 file.

They use 40-bit keys. `cryptography` offers RC2 only with 128-bit keys.
"""

import struct
from collections.abc import Sequence
from typing import Final

_PI_TABLE: Final = bytes.fromhex(
    "d978f9c419ddb5ed28e9fd794aa0d89dc67e37832b76538e624c6488448bfba2"
    "179a59f587b34f1361456d8d09817d32bd8f40eb86b77b0bf09521225c6b4e82"
    "54d66593ce60b21c7356c014a78cf1dc1275ca1f3bbee4d1423dd430a33cb626"
    "6fbf0eda4669075727f21d9bbc944303f811c7f690ef3ee706c3d52fc8661ed7"
    "08e8eade8052eef784aa72ac354d6a2a961ad2715a1549744b9fd05e0418a4ec"
    "c2e0416e0f51cbcc2491af50a1f47039997c3a8523b8b47afc02365b25559731"
    "2d5dfa98e38a92ae05df2910676cbac9d300e6cfe19ea82c6316013f58e289a9"
    "0d38341bab33ffb0bb480c5fb9b1cd2ec5f3db47e5a59c770aa62068fe7fc1ad"
)
"""The permutation in section 2 of the RFC."""
_BLOCK: Final = struct.Struct("<4H")
_ROTATIONS: Final = (1, 2, 3, 5)


def decrypt_rc2_cbc(key: bytes, iv: bytes, data: bytes) -> bytes:
    """Decrypt RC2 in CBC mode, leaving the padding in place. Raises ValueError if the data is not whole blocks."""
    if len(data) % _BLOCK.size:
        raise ValueError(len(data))
    schedule = _expand_key(key)
    plain = b"".join(_decrypt_block(list(block), schedule) for block in _BLOCK.iter_unpack(data))
    return bytes(left ^ right for left, right in zip(plain, iv + data, strict=False))


def _expand_key(key: bytes) -> Sequence[int]:
    """Return the 64 words of the key schedule, with an effective key length that equals the actual one."""
    size = len(key)
    expanded = list(key)
    for index in range(size, 128):
        expanded.append(_PI_TABLE[(expanded[-1] + expanded[index - size]) & 0xFF])
    expanded[128 - size] = _PI_TABLE[expanded[128 - size]]
    for index in reversed(range(128 - size)):
        expanded[index] = _PI_TABLE[expanded[index + 1] ^ expanded[index + size]]
    return struct.unpack("<64H", bytes(expanded))


def _decrypt_block(words: list[int], schedule: Sequence[int]) -> bytes:
    """Undo the 16 mixing rounds and the 2 mashing rounds on one block."""
    for mix in reversed(range(16)):
        for index in (3, 2, 1, 0):
            word = words[index]
            shift = _ROTATIONS[index]
            previous = words[index - 1]
            mixed = (previous & words[index - 2]) + (~previous & words[index - 3])
            words[index] = ((word >> shift | word << 16 - shift) - schedule[4 * mix + index] - mixed) & 0xFFFF
        if mix in (11, 5):
            for index in (3, 2, 1, 0):
                words[index] = (words[index] - schedule[words[index - 1] & 63]) & 0xFFFF
    return _BLOCK.pack(*words)
