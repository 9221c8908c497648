"""The ciphers that the standard library lacks. `cryptography` loads on first use."""

lazy from cryptography.exceptions import UnsupportedAlgorithm
lazy from cryptography.hazmat.decrepit.ciphers.algorithms import TripleDES
lazy from cryptography.hazmat.primitives import serialization
lazy from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes


def decrypt_aes_cbc(key: bytes, iv: bytes, data: bytes) -> bytes:
    """Decrypt AES in CBC mode, leaving the padding in place. Raises ValueError if a length is invalid."""
    decryptor = Cipher(algorithms.AES(key), modes.CBC(iv)).decryptor()
    return decryptor.update(data) + decryptor.finalize()


def decrypt_triple_des_cbc(key: bytes, iv: bytes, data: bytes) -> bytes:
    """Decrypt Triple DES in CBC mode, leaving the padding in place. Raises ValueError if a length is invalid."""
    decryptor = Cipher(TripleDES(key), modes.CBC(iv)).decryptor()
    return decryptor.update(data) + decryptor.finalize()


def encrypt_private_key(pem: str, password: str) -> str:
    """Return an unencrypted PEM private key as an encrypted one. Raises ValueError if it cannot be parsed."""
    try:
        # The key is not used here, and validating an RSA key is slow.
        key = serialization.load_pem_private_key(pem.encode(), None, unsafe_skip_rsa_key_validation=True)
    except ValueError, TypeError, UnsupportedAlgorithm:
        raise ValueError("the private key is corrupt or of an unsupported type") from None
    encryption = serialization.BestAvailableEncryption(password.encode())
    return key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption
    ).decode("ascii")
