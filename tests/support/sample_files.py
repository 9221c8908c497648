"""The files that operators already have, from `client_files/`. All describe one SASL_PLAINTEXT listener."""

from pathlib import Path
from typing import Final

SAMPLES: Final = Path(__file__).with_name("client_files")
PASSWORD: Final = "sunny meadow"


def write_samples(directory: Path, broker: str, controller: str) -> None:
    for sample in SAMPLES.iterdir():
        text = sample.read_text().replace("BROKER_ADDRESS", broker).replace("CONTROLLER_ADDRESS", controller)
        (directory / sample.name).write_text(text)


def kafka_opts(jaas_file: Path | str) -> str:
    return f"-Xmx1g -Djava.security.auth.login.config={jaas_file}"
