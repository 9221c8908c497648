"""Reads Java's JKS and PKCS12 key stores and trust stores.

Start with `reader.py`, which turns a store into PEM text and chooses among several keys. `jks.py` and `pkcs12.py` parse
the two formats into the `JavaStore` of `model.py`, which also states the limits. `encryption.py` decrypts keys and
certificates.

The PKCS12 loader of `cryptography` is not used because it returns only one key, takes only one password, and has no
limit on iteration counts.

ktui spends at most 5 million key derivation iterations on opening a store, and the same number on decrypting its
keys.
"""
