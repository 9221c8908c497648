"""Shell advice as the console shows it."""

import random
import shlex
import subprocess

from ktui.tui.text.console_commands import wrap_command


def test_shell_reads_a_wrapped_command_as_the_original() -> None:
    seeded = random.Random(1)
    script = []
    expected = []
    for _ in range(200):
        alphabet = seeded.choice(["ab-.:,", "ab '\"\\$"])
        words = ["".join(seeded.choices(alphabet, k=seeded.choice([1, 9, 40, 150]))) for _ in range(4)]
        width = seeded.randrange(20, 100)
        lines = wrap_command(shlex.join(["printf", r"%s\n", *words]), width, "  ")
        assert max(map(len, lines)) <= width + 2
        script += lines
        expected += words
    shell = subprocess.run(["sh"], input="\n".join(script), capture_output=True, text=True, check=True)
    assert shell.stdout.splitlines() == expected
