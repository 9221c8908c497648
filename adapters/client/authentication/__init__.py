"""TLS and SASL authentication: client.properties, key stores, SCRAM, Kerberos, OAuth and Amazon MSK IAM.

Start with `security.py`, which defines the settings that a connection needs, and `client_properties.py`, which
reads them from a file. `key_stores.py` loads PEM, JKS and PKCS12 stores, and `tls.py` builds the SSL context.
`token_source.py` supplies OAuth tokens, and `login_limiter.py` paces authentication attempts so that a wrong password
does not lock the account. `server_properties.py` derives the settings from a broker's own configuration.
"""
