"""Creates JKS and PKCS12 stores with a real keytool, and lists the client configurations that use them.

Serverless tests use the copies in `certificates/stores`. To recreate those, run
`python -m tests.support.keytool_stores`.
"""

import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.artifacts.java import find_java

STORES: Final = Path(__file__).parent / "certificates" / "stores"
PASSWORD: Final = "store-secret"
KEY_PASSWORD: Final = "key-secret"
_JAVA_8: Final = "-J-Dkeystore.pkcs12.legacy"
"""Selects Java 8's algorithms: 40-bit RC2 for certificates, Triple DES for keys and a SHA-1 MAC."""
_UNPROTECTED: Final = "-J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE -J-Dkeystore.pkcs12.macAlgorithm=NONE"
_KEYS: Final = {
    "ca": "-keyalg EC -ext bc:c",
    "intermediate": "-keyalg EC -ext bc:c -signer ca",
    "other-ca": "-keyalg EC -ext bc:c",
    "server": "-keyalg EC -signer ca -ext san=dns:localhost,ip:127.0.0.1",
    "rsa": "-keyalg RSA -keysize 2048 -signer intermediate",
    "ec": "-keyalg EC -signer ca",
    "a-expired": "-keyalg EC -signer ca -startdate 1999/01/01 -validity 1",
    "b-foreign": "-keyalg EC -signer other-ca",
    "c-server-only": "-keyalg EC -signer ca -ext eku=serverAuth",
}
"""The keytool options for each key. The server trusts only `ca`, so the client must send `intermediate` itself."""
_SEVERAL: Final = ("a-expired", "b-foreign", "c-server-only", "ec")
_KEYSTORES: Final = {
    "server.jks": (("server",), ""),
    "rsa.jks": (("rsa",), ""),
    "ec.jks": (("ec",), f"-destkeypass {KEY_PASSWORD}"),
    "rsa.p12": (("rsa",), ""),
    "ec.p12": (("ec",), ""),
    "rsa-java8.p12": (("rsa",), _JAVA_8),
    "ec-java8.p12": (("ec",), _JAVA_8),
    "several.jks": (_SEVERAL, ""),
    "several.p12": (_SEVERAL, ""),
}
_TRUSTSTORES: Final = {
    "trust.jks": "",
    "trust.p12": "",
    "trust-java8.p12": _JAVA_8,
    "trust-open.p12": _UNPROTECTED,
    "several.jks": "",
    "several.p12": "",
}
_SET_KEY_PASSWORD: Final = """
import java.io.*;
import java.security.KeyStore;

class SetKeyPassword {
    public static void main(String[] args) throws Exception {
        char[] password = args[2].toCharArray();
        KeyStore store = KeyStore.getInstance(new File(args[0]), password);
        store.setKeyEntry("ec", store.getKey("ec", password), args[3].toCharArray(), store.getCertificateChain("ec"));
        try (OutputStream out = new FileOutputStream(args[1])) { store.store(out, password); }
    }
}
"""
"""keytool ignores a separate key password for PKCS12, but Java's API writes one. Running this needs a JDK."""


@dataclass(frozen=True)
class Variant:
    """A client's stores and settings, and the common name that the server should see."""

    keystore: str
    truststore: str
    common_name: str
    extra: str = ""
    truststore_password: str = PASSWORD

    def properties(self, directory: Path = STORES) -> str:
        return (
            "security.protocol=SSL\n"
            f"ssl.truststore.location={directory / self.truststore}\n"
            f"ssl.truststore.password={self.truststore_password}\n"
            f"ssl.keystore.location={directory / self.keystore}\n"
            f"ssl.keystore.password={PASSWORD}\n{self.extra}\n"
        )


VARIANTS: Final = {
    "jks-rsa": Variant("rsa.jks", "trust.jks", "rsa", "ssl.keystore.type=JKS\nssl.truststore.type=JKS"),
    "jks-ec-key-password": Variant("ec.jks", "trust.jks", "ec", f"ssl.key.password={KEY_PASSWORD}"),
    "jks-truststore-without-password": Variant("rsa.jks", "trust.jks", "rsa", truststore_password=""),
    "jks-called-pkcs12": Variant("rsa.jks", "trust.jks", "rsa", "ssl.keystore.type=PKCS12\nssl.truststore.type=PEM"),
    "jks-several-entries": Variant("several.jks", "several.jks", "ec"),
    "pkcs12-rsa": Variant("rsa.p12", "trust.p12", "rsa", "ssl.keystore.type=PKCS12\nssl.truststore.type=PKCS12"),
    "pkcs12-ec-without-type": Variant("ec.p12", "trust.p12", "ec"),
    "pkcs12-key-password": Variant("ec-key-password.p12", "trust.p12", "ec", f"ssl.key.password={KEY_PASSWORD}"),
    "pkcs12-called-jks": Variant("rsa.p12", "trust.p12", "rsa", "ssl.keystore.type=JKS\nssl.truststore.type=JKS"),
    "pkcs12-truststore-without-password": Variant("ec.p12", "trust-open.p12", "ec", truststore_password=""),
    "pkcs12-several-entries": Variant("several.p12", "several.p12", "ec"),
    "pkcs12-alias": Variant("several.p12", "trust.p12", "ec", "ssl.keystore.alias=EC"),
    "pkcs12-java8-rsa": Variant("rsa-java8.p12", "trust-java8.p12", "rsa"),
    "pkcs12-java8-ec": Variant("ec-java8.p12", "trust-java8.p12", "ec"),
}  # fmt: skip


def create_stores(directory: Path) -> None:
    """Create all stores, and `ca.pem`, in an empty directory."""
    java = Path(find_java().program).resolve()

    def run(program: Path, arguments: str) -> None:
        result = subprocess.run(
            [program, *arguments.split()],
            cwd=directory, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False,
        )  # fmt: skip
        assert result.returncode == 0, result.stdout + result.stderr

    def keytool(arguments: str) -> None:
        run(java.with_name("keytool"), f"-J-XX:TieredStopAtLevel=1 -noprompt {arguments}")

    source = f"-keystore all.jks -storetype JKS -storepass {PASSWORD}"
    for alias, options in _KEYS.items():
        validity = "" if "-validity" in options else "-validity 36500"
        keytool(
            f"-genkeypair {source} -keypass {PASSWORD} -alias {alias} -dname CN={alias} {validity} {options}"
        )
    keytool(f"-exportcert {source} -alias ca -rfc -file ca.pem")
    for name, (aliases, options) in _KEYSTORES.items():
        target = f"-destkeystore {name} -deststoretype {_type(name)} -deststorepass {PASSWORD} {options}"
        for alias in aliases:
            keytool(
                f"-importkeystore -srckeystore all.jks -srcstorepass {PASSWORD} -srcalias {alias} {target}"
            )
    for name, options in _TRUSTSTORES.items():
        target = f"-keystore {name} -storetype {_type(name)} -storepass {PASSWORD} {options}"
        keytool(f"-importcert -alias trusted-ca -file ca.pem {target}")
    (directory / "SetKeyPassword.java").write_text(_SET_KEY_PASSWORD)
    if java.with_name("javac").exists():
        run(java, f"SetKeyPassword.java ec.p12 ec-key-password.p12 {PASSWORD} {KEY_PASSWORD}")
    for name in ("all.jks", "SetKeyPassword.java"):
        (directory / name).unlink()


def _type(name: str) -> str:
    return "JKS" if name.endswith(".jks") else "PKCS12"


if __name__ == "__main__":
    shutil.rmtree(STORES, ignore_errors=True)
    STORES.mkdir()
    create_stores(STORES)
