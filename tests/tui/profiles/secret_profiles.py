"""A profile whose password comes from a secret."""

from ktui.adapters.client.authentication.security import PasswordLogin, Security

PROFILE = """
inline_secrets = true
[profiles.p]
bootstrap_servers = "h:1"
[profiles.p.client]
"security.protocol" = "SASL_PLAINTEXT"
"sasl.mechanism" = "PLAIN"
"sasl.username" = "ann"
"sasl.password" = """


def password_of(found: Security | None) -> str | None:
    return found.login.password.reveal() if found and isinstance(found.login, PasswordLogin) else None
