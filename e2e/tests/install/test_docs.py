"""The documentation's links, source paths and YAML examples are valid."""
import fnmatch
import pathlib
import re
import subprocess
import sys

import pytest
import yaml

pytestmark = pytest.mark.quick
ROOT = pathlib.Path(__file__).resolve().parents[3]
FILES = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard"], cwd=ROOT, text=True).splitlines()
PAGES = {name: (ROOT / name).read_text() for name in FILES if name.endswith(".md")}
PATHS = {f"/{path}" for name in FILES for path in (name, *pathlib.PurePath(name).parents)}
SOURCE = re.compile(r"(?:engine|lib|operator|scaler|e2e|charts|crds|manifests|docs)/.+|[\w*{].*\.(?:c|h|py)")


def prose(text):
    return re.sub(r"```.*?```", "", text, flags=re.S)


def links(name):
    for target in re.findall(r"\]\((?!\w+:)([^)\s]+)\)", re.sub(r"`[^`\n]*`", "", prose(PAGES[name]))):
        path, _, anchor = target.partition("#")
        yield ((ROOT / name).parent / path).resolve() if path else ROOT / name, anchor


def anchors(page):
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)", prose(page.read_text()), re.M)}


def test_links_and_anchors_exist():
    broken = [f"{name}: {path}#{anchor}" for name in PAGES for path, anchor in links(name)
              if not path.exists() or (anchor and anchor not in anchors(path))]
    assert not broken, "\n".join(broken)


def test_the_index_lists_every_page():
    listed = {path for index in ("docs/README.md", "docs/benchmarks.md") for path, _ in links(index)}
    assert [name for name in PAGES if name.startswith("docs/") and ROOT / name not in listed] == ["docs/README.md"]


def test_the_references_are_current():
    done = subprocess.run([sys.executable, ROOT / "e2e/tools/reference", "--check"], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def test_the_readme_repeats_the_published_figures():
    done = subprocess.run([sys.executable, ROOT / "e2e/bench/publish.py", "--check"], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def test_the_api_reference_has_every_kind():
    kinds = {re.search(r"names:.*?\bkind: (\w+)", path.read_text(), re.S)[1] for path in ROOT.glob("crds/*.yaml")}
    for part in ("spec", "status"):
        assert set(re.findall(rf" (\w+)\.{part}(?= .*-->)", PAGES["docs/reference/resources.md"])) == kinds


def exists(path):
    """A path may omit leading directories, and may contain * and {a,b}."""
    if braces := re.fullmatch(r"(.*?)\{(.*?)\}(.*)", path):
        return all(exists(braces[1] + choice + braces[3]) for choice in braces[2].split(","))
    return f"/{path}" in PATHS or bool(fnmatch.filter(PATHS, f"*/{path}"))


def test_source_paths_exist():
    words = {(name, word.rstrip(".,/")) for name, text in PAGES.items() for word in re.findall(r"[\w.*/{},-]+", text)}
    missing = sorted(f"{name}: {word}" for name, word in words
                     if SOURCE.fullmatch(word) and not word.startswith("foo") and not exists(word))
    assert not missing, "\n".join(missing)


def violations(value, schema, path=""):
    """Examples are fragments, so required fields may be absent. Unknown fields count, because the API server would drop them."""
    types = {"object": [dict], "array": [list], "string": [str], "integer": [int], "number": [int, float], "boolean": [bool]}
    if isinstance(schema.get("type"), str) and type(value) not in types[schema["type"]]:
        yield f"{path}: not of type {schema['type']}"
    elif value not in schema.get("enum", [value]) or (isinstance(value, str) and not re.search(schema.get("pattern", ""), value)):
        yield f"{path}: invalid value"
    elif isinstance(value, int) and not schema.get("minimum", value) <= value <= schema.get("maximum", value):
        yield f"{path}: out of range"
    elif isinstance(value, list):
        for item in value:
            yield from violations(item, schema.get("items", {}), path)
    elif isinstance(value, dict) and ("properties" in schema or "additionalProperties" in schema):
        for key, item in value.items():
            inner = schema.get("properties", {}).get(key, schema.get("additionalProperties"))
            yield from violations(item, inner, f"{path}.{key}") if isinstance(inner, dict) else [f"{path}.{key}: unknown field"]


@pytest.fixture(scope="module")
def schemas():
    crds = [yaml.load(path.read_text(), yaml.CSafeLoader)["spec"] for path in ROOT.glob("crds/starrocks.com_*.yaml")]
    values = yaml.safe_load((ROOT / "charts/roost/values.schema.json").read_text())
    return {"Helm values": values} | {crd["names"]["kind"]: crd["versions"][0]["schema"]["openAPIV3Schema"] for crd in crds}


def test_yaml_examples_match_the_crds(schemas):
    examples = [(name, document) for name, text in PAGES.items() for block in re.findall(r"```yaml\n(.*?)```", text, re.S)
                for document in yaml.safe_load_all(block) if document.get("apiVersion", "starrocks.com/v1") == "starrocks.com/v1"]
    assert examples
    found = [f"{name}: {problem}" for name, example in examples
             for problem in violations(example, schemas[example.get("kind", "StarRocksCluster" if "spec" in example else "Helm values")])]
    assert not found, "\n".join(found)


def test_a_wrong_example_is_detected(schemas):
    example = {"spec": {"starRocksFeSpec": {"replicas": "3", "replica": 3}}}
    assert list(violations(example, schemas["StarRocksCluster"])) == [".spec.starRocksFeSpec.replicas: not of type integer",
                                                                     ".spec.starRocksFeSpec.replica: unknown field"]
