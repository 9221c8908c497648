"""Reading only what Strimzi would apply, and saying what was left out."""

from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.topics.files.reading import TopicFiles, read_topic_files


def resource(name: str, metadata: str = "") -> str:
    return f"---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: {{name: {name}, {metadata}}}\n"


def read(files: dict[str, str], path: str = ".", cluster: str | None = None) -> TopicFiles:
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)
    return read_topic_files([path], cluster)


@pytest.fixture(autouse=True)
def _directory(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.chdir(tmp_path)


BASE = {"base/a.yaml": resource("a"), "base/kustomization.yaml": "resources: [a.yaml]"}


@pytest.mark.parametrize(
    ("overlay", "path", "cause"),
    [
        ("resources: [../base]\npatches: [{path: b.yaml}]", "prod", "line 2: patches can change"),
        ("resources: [../base]\npatches: [{path: b.yaml}]", "prod/b.yaml", "line 2: patches can change"),
        ("resources: [../base, b.yaml]\nnamePrefix: x-", ".", "namePrefix can change"),
        ("resources: [b.yaml]\nlabels: [{pairs: {strimzi.io/cluster: x}}]", ".", "labels can change"),
        ("resources: [../base, b.yaml]", "prod", "it lists ../base"),
        ("resources: [../base]", ".", "it does not list prod/b.yaml"),
        ("helmCharts: [{name: topics}]", ".", "helmCharts can change"),
        ("resources: [../base]\npatches: [{patch: x}]", ".", "patches can change"),
        ("resources: [b.yaml]", "prod/kustomization.yaml", "it is a kustomization"),
    ],
)
def test_kustomization_that_renders_other_topics_is_refused(overlay: str, path: str, cause: str) -> None:
    with pytest.raises(
        ConfigError, match=rf"{cause}.* kubectl kustomize prod \| ktui topic diff --source-file -"
    ):
        read(BASE | {"prod/b.yaml": resource("b"), "prod/kustomization.yaml": overlay}, path)


def test_kustomization_that_leaves_its_topics_alone_is_read() -> None:
    overlay = "resources: [../base, b.txt]\nnamespace: kafka\ncommonLabels: {team: x}\npatches: []"
    web = {
        "web/kustomization.yaml": "resources: [pod.yaml]\npatches: [{patch: x}]",
        "web/pod.yaml": "kind: Pod",
    }
    files = read(BASE | web | {"prod/b.txt": resource("b"), "prod/Kustomization": overlay})
    assert (list(files.topics), files.notes) == (["a", "b"], ())


def test_one_of_several_clusters_must_be_selected() -> None:
    shop, logs = (f"labels: {{strimzi.io/cluster: {name}}}" for name in ("shop", "logs"))
    files = {"a.yaml": resource("a", shop) + resource("a", logs) + "spec: {replicas: 1}\n" + resource("c")}
    with pytest.raises(ConfigError, match=r"logs.*shop.*--strimzi-cluster"):
        read(files)
    with pytest.raises(ConfigError, match="No resource has the label"):
        read(files, cluster="shp")
    selected = read(files, cluster="logs")
    assert [(topic.name, topic.replicas) for topic in selected.topics.values()] == [("a", 1)]
    assert "without the label strimzi.io/cluster: logs" in selected.notes[0]


@pytest.mark.parametrize(
    "annotation", ['strimzi.io/managed: "false"', 'strimzi.io/pause-reconciliation: "true"']
)
def test_unmanaged_or_paused_resource_is_skipped_with_a_note(annotation: str) -> None:
    exempt = resource("a", f"annotations: {{{annotation}}}")
    files = read({"a.yaml": exempt + resource("b", 'annotations: {strimzi.io/managed: "true"}')})
    assert (list(files.topics), files.notes) == (["b"], (f"ignored the resources with {annotation} (a)",))
    with pytest.raises(ConfigError, match="no KafkaTopic resource that Strimzi would apply"):
        read({"a.yaml": exempt})


@pytest.mark.parametrize(
    ("text", "count"),
    [
        ("kind: Template\nobjects: [{kind: KafkaTopic, metadata: {name: b}}]", 1),
        ("kind: ConfigMap\ndata:\n  b: |\n    kind: KafkaTopic\n    metadata: {name: b}", 1),
        ("- k8s: {definition: {kind: KafkaTopic, metadata: {name: b}}}", 1),
        ("kind: CustomResourceDefinition\nmetadata: {}\nspec: {names: {kind: KafkaTopic}}", 0),
        ("kind: Application\nspec: {ignoreDifferences: [{group: kafka.strimzi.io, kind: KafkaTopic}]}", 0),
    ],
)
def test_topic_inside_another_resource_is_unread_but_a_reference_is_not(text: str, count: int) -> None:
    assert len(read({"a.yaml": resource("a"), "b.yaml": text}).unread) == count


def test_topic_in_a_file_with_another_suffix_gets_a_note() -> None:
    (note,) = read({"a.yaml": resource("a"), "b.yaml.j2": resource("b"), "c.md": "Each KafkaTopic"}).notes
    assert note.startswith("b.yaml.j2: ignored a KafkaTopic")
