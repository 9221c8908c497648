"""The help dialog of the cluster chooser."""

from typing import Final

from ktui.widgets.forms.confirm import Notice
from ktui.widgets.text.cells import Line, TextRun, Tone, line


def _help_line(name: str, description: str) -> Line:
    """Format a help line as a padded title followed by its description."""
    return line(TextRun(f"{name:<12}", Tone.TITLE), description)


_LINES: Final[tuple[Line, ...]] = (
    (),
    _help_line("Profile", "open a saved cluster"),
    _help_line("Connect", "enter an address, then TLS or SASL details if needed"),
    _help_line("Sandbox", "run a local Kafka cluster to experiment with"),
    _help_line("Demo", "replay a recorded incident (no cluster needed)"),
    (),
    line(TextRun("What you can type or paste as the address", Tone.TITLE)),
    line("b1:9092                    one broker; ktui discovers the others"),
    line("b1:9092, b2:9092           several brokers, in case one is down"),
    line("zk1:2181/kafka             a ZooKeeper connection string"),
    line("~/client.properties        a client config file, or its contents"),
    line("bootstrap.servers=b1:9092  a properties line, YAML or a command"),
    (),
)


def connect_help() -> Notice:
    """Return the dialog that explains the choices and the accepted address formats."""
    message = "Browsing never changes a cluster. ktui shows you a plan before it makes any change."
    return Notice("Help", message, _LINES)
