"""Writes profiles for several clusters."""

from pathlib import Path


def configured(folder: Path, *profiles: str) -> dict[str, str]:
    (folder / "ktui").mkdir()
    (folder / "ktui" / "config.toml").write_text("".join(profiles))
    return {"XDG_CONFIG_HOME": str(folder), "XDG_STATE_HOME": str(folder)}
