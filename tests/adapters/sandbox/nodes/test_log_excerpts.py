"""Log excerpts that explain a failure."""

from pathlib import Path

from ktui.adapters.sandbox.nodes.log_excerpts import error_excerpt, log_size, read_log_tail

LOG = """\
INFO starting
ERROR Exiting Kafka due to fatal exception
org.apache.kafka.common.config.ConfigException: Invalid value x
\tat org.apache.kafka.Foo.bar(Foo.java:1)
\t... 12 more
INFO shutting down
"""


def test_sandbox_log_excerpt_quotes_errors_without_stack_traces(tmp_path: Path) -> None:
    log = tmp_path / "broker-1.log"
    log.write_text(LOG)
    lines = error_excerpt(log).splitlines()
    assert [line.strip() for line in lines if line] == [
        "ERROR Exiting Kafka due to fatal exception",
        "org.apache.kafka.common.config.ConfigException: Invalid value x",
        f"(full log: {log})",
    ]


def test_sandbox_log_excerpt_quotes_the_last_lines_if_the_log_has_no_errors(tmp_path: Path) -> None:
    log = tmp_path / "log"
    log.write_text("".join(f"line {number}\n" for number in range(50)))
    assert "line 49" in error_excerpt(log)
    assert "line 39" not in error_excerpt(log)


def test_sandbox_log_excerpt_omits_output_of_an_earlier_start(tmp_path: Path) -> None:
    log = tmp_path / "log"
    log.write_text("ERROR of yesterday\n")
    since = log_size(log)
    with log.open("a") as file:
        file.write("ERROR of today\n")
    assert "yesterday" not in error_excerpt(log, since)
    assert read_log_tail(log, since) == "ERROR of today\n"


def test_sandbox_log_excerpt_is_empty_for_a_missing_log(tmp_path: Path) -> None:
    assert read_log_tail(tmp_path / "none") == ""
    assert log_size(tmp_path / "none") == 0
