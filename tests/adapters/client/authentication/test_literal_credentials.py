"""librdkafka's credentials have no escapes, in a file or in pasted text. Java's properties keep theirs."""

import pytest

from ktui.adapters.client.authentication.client_properties import read_security
from ktui.tui.connect.pasted import parse_connection_text


@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
@pytest.mark.parametrize("password", [r"Wq7\tz9", r"a\\b", r"a\users", "last\\"])
def test_backslashes_are_kept(tmp_path, password, line_end):
    lines = (r"sasl.username=CORP\tom", f"sasl.password={password}", "security.protocol=SASL_PLAINTEXT", "")
    path = tmp_path / "kcat.conf"
    path.write_text(line_end.join(lines), newline="")
    login = read_security(path).login
    assert (login.username, login.password.reveal()) == (r"CORP\tom", password)
    pasted = parse_connection_text(line_end.join(("bootstrap.servers=b1:9092", *lines)))
    assert (pasted["user"], pasted["password"]) == (r"CORP\tom", password)


def test_jaas_config_keeps_its_escapes(tmp_path):
    path = tmp_path / "client.properties"
    path.write_text(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
        "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\\n"
        '  username="\\u0061" password="b";\n'
    )
    assert read_security(path).login.username == "a"
