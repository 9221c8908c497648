"""Password-based decryption and integrity checks for Java stores.

Current versions of keytool and OpenSSL write PBES2 with AES (RFC 8018). Java 8 and OpenSSL 1 write Triple DES and
40-bit RC2 (RFC 7292, appendix C). JKS has a scheme of its own.
"""

import hashlib
import hmac
from collections.abc import Callable, Iterator, Mapping
from typing import Final

from ktui.adapters.client.authentication.ciphers import decrypt_aes_cbc, decrypt_triple_des_cbc
from ktui.adapters.client.authentication.der import INTEGER, SEQUENCE, DerError, Element, parse_der
from ktui.adapters.client.authentication.java_stores.model import StoreError, WorkBudget
from ktui.adapters.client.authentication.java_stores.rc2 import decrypt_rc2_cbc

type _Cipher = tuple[Callable[[bytes, bytes, bytes], bytes], int]
"""A function that decrypts (key, IV, data), and its key length in bytes."""

_JKS_KEY_PROTECTOR: Final = "1.3.6.1.4.1.42.2.17.1.1"
_PBES2: Final = "1.2.840.113549.1.5.13"
_PBES2_KDFS: Final = {"1.2.840.113549.1.5.12": hashlib.pbkdf2_hmac}
_PBES2_CIPHERS: Final[Mapping[str, _Cipher]] = {
    "2.16.840.1.101.3.4.1.2": (decrypt_aes_cbc, 16),
    "2.16.840.1.101.3.4.1.22": (decrypt_aes_cbc, 24),
    "2.16.840.1.101.3.4.1.42": (decrypt_aes_cbc, 32),
    "1.2.840.113549.3.7": (decrypt_triple_des_cbc, 24),
}
_PKCS12_CIPHERS: Final[Mapping[str, _Cipher]] = {
    "1.2.840.113549.1.12.1.3": (decrypt_triple_des_cbc, 24),
    "1.2.840.113549.1.12.1.5": (decrypt_rc2_cbc, 16),
    "1.2.840.113549.1.12.1.6": (decrypt_rc2_cbc, 5),
}
_HMAC_DIGESTS: Final = {
    "1.2.840.113549.2.7": "sha1",
    "1.2.840.113549.2.8": "sha224",
    "1.2.840.113549.2.9": "sha256",
    "1.2.840.113549.2.10": "sha384",
    "1.2.840.113549.2.11": "sha512",
}
_MAC_DIGESTS: Final = {
    "1.3.14.3.2.26": "sha1",
    "2.16.840.1.101.3.4.2.4": "sha224",
    "2.16.840.1.101.3.4.2.1": "sha256",
    "2.16.840.1.101.3.4.2.2": "sha384",
    "2.16.840.1.101.3.4.2.3": "sha512",
}
_KEY_PURPOSE = 1
_IV_PURPOSE = 2
_MAC_PURPOSE = 3
_SHA1_BYTES: Final = 20
_LEGACY_IV_BYTES: Final = 8
_MAX_PADDING_BYTES: Final = 16
_MAX_SALT_BYTES: Final = 1024
_RC2_ITERATIONS_PER_BYTE: Final = 4
"""The cost of RC2, which is written in Python, in key derivation rounds."""


def utf_16(password: str) -> bytes:
    """Encode a password as Java's `char` array."""
    return password.encode("utf-16-be", errors="surrogatepass")


def decrypt(algorithm: Element, data: bytes, password: str, budget: WorkBudget) -> bytes | None:
    """Decrypt a private key or a list of certificates, or return None if the password does not match.

    Raises StoreError if the algorithm is unsupported or exceeds the budget, and DerError if it is malformed.
    """
    name = algorithm[0].oid()
    if name == _JKS_KEY_PROTECTOR:
        return _decrypt_jks_key(data, password)
    if name == _PBES2:
        return _decrypt_pbes2(algorithm[1], data, password, budget)
    cipher, key_bytes = _look_up(_PKCS12_CIPHERS, algorithm[0])
    salt = algorithm[1][0].octets()
    iterations = _iterations(algorithm[1][1])
    for secret in _pkcs12_encodings(password):
        budget.spend(_RC2_ITERATIONS_PER_BYTE * len(data) if cipher is decrypt_rc2_cbc else 0)
        key = _derive("sha1", _KEY_PURPOSE, secret, salt, iterations, key_bytes, budget)
        iv = _derive("sha1", _IV_PURPOSE, secret, salt, iterations, _LEGACY_IV_BYTES, budget)
        if (plain := _decrypt_sequence(cipher, key, iv, data)) is not None:
            return plain
    return None


def verify_mac(mac_data: Element, content: bytes, password: str, budget: WorkBudget) -> bool:
    """Return whether a PKCS12 file's MAC matches its content and the password. Raises StoreError or DerError."""
    digest = _look_up(_MAC_DIGESTS, mac_data[0][0][0])
    iterations = _iterations(mac_data[2]) if len(mac_data.children) > 2 else 1
    secret = next(_pkcs12_encodings(password))
    size = hashlib.new(digest).digest_size
    key = _derive(digest, _MAC_PURPOSE, secret, mac_data[1].octets(), iterations, size, budget)
    return hmac.compare_digest(hmac.digest(key, content, digest), mac_data[0][1].octets())


def _look_up[T](supported: Mapping[str, T], identifier: Element) -> T:
    """Return the implementation of an algorithm. Raises StoreError if there is none."""
    if (name := identifier.oid()) not in supported:
        raise StoreError(
            f"uses an unsupported algorithm (OID {name}). Export it again with the default settings of keytool "
            "or OpenSSL"
        )
    return supported[name]


def _iterations(element: Element) -> int:
    """Return an iteration count. Raises DerError unless it is positive."""
    if (count := element.integer()) < 1:
        raise DerError("an iteration count is not positive")
    return count


def _decrypt_pbes2(parameters: Element, data: bytes, password: str, budget: WorkBudget) -> bytes | None:
    """Decrypt with a key from PBKDF2 (RFC 8018, 6.2), or return None if the password does not match."""
    derive = _look_up(_PBES2_KDFS, parameters[0][0])
    derivation = parameters[0][1]
    cipher, key_bytes = _look_up(_PBES2_CIPHERS, parameters[1][0])
    iterations = _iterations(derivation[1])
    last = derivation.children[-1]
    digest = "sha1" if last.tag == INTEGER else _look_up(_HMAC_DIGESTS, last[0])
    budget.spend(iterations)
    secret = password.encode(errors="surrogatepass")
    key = derive(digest, secret, derivation[0].octets(), iterations, key_bytes)
    return _decrypt_sequence(cipher, key, parameters[1][1].octets(), data)


def _decrypt_sequence(
    cipher: Callable[[bytes, bytes, bytes], bytes], key: bytes, iv: bytes, data: bytes
) -> bytes | None:
    """Decrypt a padded ASN.1 sequence, or return None if the result is not one, which indicates a wrong key."""
    try:
        padded = cipher(key, iv, data)
    except ValueError:
        raise DerError("encrypted data has an invalid length") from None
    padding = padded[-1] if padded else 0
    if not 1 <= padding <= _MAX_PADDING_BYTES or not padded.endswith(bytes([padding]) * padding):
        return None
    plain = padded[:-padding]
    try:
        root = parse_der(plain)
    except DerError:
        return None
    return plain if root.tag == SEQUENCE and root.end == len(plain) else None


def _pkcs12_encodings(password: str) -> Iterator[bytes]:
    """Yield a password as a terminated BMPString. Some tools leave the terminator off an empty password."""
    yield utf_16(password + "\0")
    if not password:
        yield b""


def _derive(
    digest: str, purpose: int, secret: bytes, salt: bytes, iterations: int, size: int, budget: WorkBudget
) -> bytes:
    """Derive a key, an IV or a MAC key from a password (RFC 7292, appendix B.2)."""
    if len(salt) > _MAX_SALT_BYTES:
        raise DerError("a salt is too long")
    new_hash = getattr(hashlib, digest)
    width = new_hash().block_size
    material = b"".join(_repeat(part, -(-len(part) // width) * width) for part in (salt, secret) if part)
    blocks = [int.from_bytes(material[at : at + width], "big") for at in range(0, len(material), width)]
    derived = b""
    while len(derived) < size:
        budget.spend(iterations)
        value = bytes([purpose]) * width + b"".join(block.to_bytes(width, "big") for block in blocks)
        for _ in range(iterations):
            value = new_hash(value).digest()
        derived += value
        step = int.from_bytes(_repeat(value, width), "big") + 1
        blocks = [(block + step) % 256**width for block in blocks]
    return derived[:size]


def _repeat(data: bytes, size: int) -> bytes:
    """Repeat the data until it has this size."""
    return (data * (size // len(data) + 1))[:size]


def _decrypt_jks_key(data: bytes, password: str) -> bytes | None:
    """Decrypt a JKS key, or return None if the password does not match.

    The data is a salt, the key XORed with a chain of SHA-1 digests, and a digest of the password and the key.
    """
    if len(data) <= 2 * _SHA1_BYTES:
        raise DerError("a private key is truncated")
    secret = utf_16(password)
    block = data[:_SHA1_BYTES]
    encrypted = data[_SHA1_BYTES:-_SHA1_BYTES]
    check = data[-_SHA1_BYTES:]
    stream = bytearray()
    while len(stream) < len(encrypted):
        block = hashlib.sha1(secret + block).digest()
        stream += block
    key = bytes(left ^ right for left, right in zip(encrypted, stream, strict=False))
    return key if hmac.compare_digest(hashlib.sha1(secret + key).digest(), check) else None
