"""Decides whether the files beside a kustomization are the resources that Kustomize would render."""

from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from yaml import Node, SequenceNode

from ktui.adapters.topics.files.yaml_nodes import entries_of, is_null, line_of, scalars_below, text_of

FILE_NAMES: Final = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_LISTS: Final = ("resources", "bases")
_HARMLESS: Final = frozenset({
    *_LISTS, "apiVersion", "kind", "metadata", "namespace", "images", "replicas", "configMapGenerator",
    "secretGenerator", "generatorOptions", "sortOptions", "buildMetadata",
})  # fmt: skip
"""The fields that cannot change a topic's definition."""
_METADATA: Final = frozenset({"labels", "commonLabels", "commonAnnotations"})
_GENERATORS: Final = frozenset({"components", "generators", "helmCharts", "helmChartInflationGenerator"})


class Kustomization(NamedTuple):
    """What a kustomization file includes, and whether it does more than that."""

    file: str
    resources: dict[Path, str]
    """The listed files and directories as they are written, by their resolved path."""
    change: str | None
    """The first field that can change a topic, with its line."""
    names: frozenset[str]
    """The last part of every value, which includes the name of each file that it uses."""
    generates_resources: bool

    @property
    def directory(self) -> Path:
        return Path(self.file).expanduser().parent.resolve()


def read_kustomization(file: str, root: Node | None) -> Kustomization:
    """Interpret a kustomization's document. Raises MalformedError."""
    fields = entries_of(root, "the kustomization")
    lists = (fields[key] for key in _LISTS if key in fields)
    entries = [
        text_of(one, "a resource") for each in lists if isinstance(each, SequenceNode) for one in each.value
    ]
    changes = (
        f"line {line_of(node)}: {key}" for key, node in fields.items() if _may_change_topics(key, node)
    )
    directory = Path(file).expanduser().parent
    return Kustomization(
        file,
        {(directory / entry.replace("\0", "")).resolve(): entry for entry in entries},
        next(changes, None),
        frozenset(text.rpartition("/")[2] for node in fields.values() for text in scalars_below(node)),
        not _GENERATORS.isdisjoint(fields),
    )


def first_to_render(
    kustomizations: Sequence[Kustomization], files: Collection[Path], with_topics: Collection[Path]
) -> tuple[Kustomization, str] | None:
    """Return a kustomization whose topics may differ from those in the resolved `files`, and the reason."""
    present = {*files, *(each.directory for each in kustomizations)}
    sources = {
        *with_topics,
        *(path for each in kustomizations for path in each.resources if path not in present),
    }
    others = list(kustomizations)
    while found := [
        each for each in others if each.generates_resources or not sources.isdisjoint(each.resources)
    ]:
        for each in found:
            if each.change:
                return each, f"{each.change} can change the topics"
            if absent := [entry for path, entry in each.resources.items() if path not in present]:
                return each, f"it lists {absent[0]}, which is not in the given directory"
        sources.update(each.directory for each in found)
        done = {each.file for each in found}
        others = [each for each in others if each.file not in done]
    return None


def _may_change_topics(key: str, node: Node) -> bool:
    if key in _METADATA:
        return any(text.startswith("strimzi.io/") for text in scalars_below(node))
    return not (key in _HARMLESS or is_null(node) or not node.value)
