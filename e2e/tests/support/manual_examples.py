"""The examples of the manual that need another cluster than that of test_manual.py."""
from engine_fixture import REPO


def example(page: str, containing: str) -> tuple[list[str], list[str]]:
    """A code block's statements, and the phrases that it expects in the last one's result."""
    (block,) = (text for text in (REPO / f"docs/{page}.md").read_text().split("```")[1::2] if containing in text)
    *statements, expected = block.splitlines()[1:]
    phrases = expected.split("…")[1:-1]
    assert phrases
    return statements, phrases
