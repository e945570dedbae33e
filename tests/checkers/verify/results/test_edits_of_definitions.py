"""An edit outside the bodies of functions repeats a check exactly if code that the check has run may use it."""

from functools import partial

import pytest

from logproof.checkers.host.cache_key import impact, prose, source_tree
from logproof.checkers.verify.check import GuaranteeCheck
from logproof.checkers.verify.results.kept_results import KeptResults, UsedCode
from tests.checkers.verify.results.processes import hold
from tests.tree import ROOT

CHECK = GuaranteeCheck("it", "", "", (), partial(hold, "fine"), roots=("checkers/engine.py",))
MESSAGES, RUN, OTHER = "model/messages.py", "checkers/run.py", "checkers/other.py"
FOREIGN = "model/foreign.py"
"""It was loaded only for other checks."""
FILES = {
    "model/__init__.py": "",
    "model/early.py": "EARLY = 1\n",
    MESSAGES: """
from dataclasses import dataclass
from msgspec import Struct
STEP = 1
LIMIT = 2 * STEP
UNUSED = 3
TABLE = {}
class Request(Struct):
    sender: int = 4
class Fetch(Request):
    offset: int = 5
class Join(Request):
    group: int = 6
@dataclass(frozen=True)
class Settings:
    size: int = 7
    def doubled(self): return 2 * self.size
def make(count=8): return Settings()
def never_called(count=9): return UNUSED
""",
    RUN: """
from logproof.model.messages import LIMIT, UNUSED, Fetch, make
def run(): return LIMIT, Fetch(), make()
def idle(): return UNUSED
""",
    OTHER: "import re\nOTHER = 1\ndef drive(): return OTHER\n",
    "checkers/engine.py": "from logproof.checkers.run import run\n",
    FOREIGN: "from logproof.model.messages import TABLE\nSIZE = 1\nTABLE[0] = SIZE\n",
    "model/late.py": "LATE = 1\n",
    "checkers/known/one.json": "1",
    prose.FILE: (ROOT / prose.FILE).read_text(),
}
"""In the order of their import."""
FUNCTIONS = {RUN: ("run",), MESSAGES: ("make",)}


@pytest.fixture
def is_repeated(tmp_path, monkeypatch):
    """Keeps a result, replaces a text in a file, and tells whether the check must run again."""
    monkeypatch.setattr(source_tree, "folders", lambda: {f"logproof.{it}": tmp_path / it for it in source_tree.PARTS})
    monkeypatch.setattr(impact, "can_import", lambda file: "BROKEN" not in (tmp_path / file).read_text())

    def write(files):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)

    def after(file, old, new, before=None, functions=None, **used):
        files = FILES | {name: FILES.get(name, "") + text for name, text in (before or {}).items()}
        write(files)
        modules = [name for name in files if name.endswith(".py")]
        called = FUNCTIONS | (functions or {})
        recorded = {name: called.get(name, ()) for name in modules if called.get(name, ()) is not None}
        ranks = {name: (rank, rank) for rank, name in enumerate(modules)}
        code = UsedCode(
            tuple(name for name in modules if name != FOREIGN), functions=recorded, import_ranks=ranks, **used
        )
        KeptResults(tmp_path / "results").keep([(CHECK, hold("fine"), 0)], code)
        assert old in files.get(file, "")
        write({file: files.get(file, "").replace(old, new, 1)})
        first, second = (KeptResults(tmp_path / "results").find(CHECK) is None for _ in range(2))
        assert first == second
        return first

    return after


@pytest.mark.parametrize(
    ("file", "old", "harmless", "harmful"),
    [
        pytest.param(MESSAGES, "UNUSED = 3", "UNUSED = 0", "UNUSED = LIMIT = 0", id="a constant"),
        pytest.param(MESSAGES, "STEP = 1", "STEP = 1\nNEW = STEP", "STEP = 0", id="one that another uses"),
        pytest.param(
            MESSAGES,
            "class Join(Request):",
            "class Join(Request):\n    new: int = 0",
            "    new: int = 0\nclass Join(Request):",
            id="a field",
        ),
        pytest.param(MESSAGES, "sender: int = 4", "sender: int = 4  # who", "sender: int = 0", id="a field of a base"),
        pytest.param(
            MESSAGES, "def never_called(count=9)", "def never_called(count=0)", "def make(count=9)", id="a function"
        ),
        pytest.param(
            MESSAGES,
            "    def doubled(self): return 2",
            "    def doubled(self): return 3",
            "    def __len__(self): return 2",
            id="a method",
        ),
        pytest.param(MESSAGES, "UNUSED = 3", "UNUSED = [TABLE]", "UNUSED = TABLE.clear()", id="a call"),
        pytest.param(MESSAGES, "UNUSED = 3", "UNUSED = tuple[int]", "UNUSED = TABLE[0]", id="a subscript"),
        pytest.param(MESSAGES, "UNUSED = 3", "UNUSED = frozenset({1})", "UNUSED = frozenset(TABLE)", id="an iterator"),
        pytest.param(MESSAGES, "UNUSED = 3", "UNUSED = lambda: print()", "UNUSED = lambda x=print(): 0", id="a lambda"),
        pytest.param(MESSAGES, "UNUSED = 3", "UNUSED = 4", "UNUSED = BROKEN", id="an error in the import"),
        pytest.param(MESSAGES, "UNUSED = 3", "_getattr_ = 3", "__getattr__ = 3", id="a hook of the module"),
        pytest.param(MESSAGES, "group: int = 6", "group: list[int] = 6", "group: print() = 6", id="an annotation"),
        pytest.param(
            MESSAGES, "def never_called", "@staticmethod\ndef never_called", "@make\ndef never_called", id="a decorator"
        ),
        pytest.param(MESSAGES, "class Join(Request):", "class Join(Request, ):", "class Join(Fetch):", id="a base"),
        pytest.param(
            RUN, "def idle", "def drive(): pass\ndef idle", "def make(): pass\ndef idle", id="a hidden import"
        ),
        pytest.param(OTHER, "OTHER = 1", "OTHER = 2", "re.compile = 2", id="a patch"),
        pytest.param(OTHER, "import re", "import re, math\nNEW = math.pi", "import re, numpy", id="a library"),
        pytest.param(
            OTHER,
            "import re",
            "import re\nfrom logproof.model.early import EARLY\nNEW = EARLY",
            "import re\nfrom logproof.model.late import LATE",
            id="a module",
        ),
        pytest.param(
            OTHER,
            "import re",
            "import re\nfrom logproof.model import early",
            "import re\nfrom logproof.model import late",
            id="a module of a package",
        ),
        pytest.param(
            prose.FILE,
            '"Queues follow Little\'s law and their formulas",',
            '"Queues",',
            '"Queues", Clause("QUE-1.new", ""),',
            id="the catalogue",
        ),
    ],
)
@pytest.mark.parametrize("is_harmful", [False, True], ids=["harmless", "harmful"])
def test_of_two_edits_in_one_place_only_the_harmful_one_is_repeated(  # noqa: PLR0913
    is_repeated, is_harmful, *, file, old, harmless, harmful
):
    assert is_repeated(file, old, harmful if is_harmful else harmless) == is_harmful


UNUSED = MESSAGES, "UNUSED = 3", "UNUSED = 0"
FIELD = MESSAGES, "group: int = 6", "group: int = 0"


@pytest.mark.parametrize(
    "code",
    [
        "from logproof.model.messages import UNUSED as ALIAS\ndef used(): return ALIAS",
        "from logproof.model import messages\ndef used(): return messages.UNUSED.real",
        "from logproof.model import messages\ndef used(): return vars(messages)",
        "from logproof import model\ndef used(): return model.messages.UNUSED",
        "import logproof.model.messages as all_of_them\ndef used(): return all_of_them.UNUSED",
        "import logproof.model.messages\ndef used(): return logproof.model.messages.UNUSED",
        "from logproof.checkers.run import UNUSED\ndef used(): return UNUSED",
        "from logproof.checkers import run\ndef used(): return run.UNUSED",
        "lazy from logproof.model.messages import (\n    LIMIT,  # (first)\n    UNUSED,\n)\ndef used(): return UNUSED",
        "def used():\n    from logproof.model.messages import UNUSED\n    return UNUSED",
        "from logproof.model.messages import UNUSED\nclass Own: SIZE = UNUSED\ndef used(): return Own()",
        "from logproof.model.messages import UNUSED\nclass Own: size: 'list[UNUSED]'\ndef used(): return Own()",
        "from logproof.model.messages import UNUSED\nREAD = lambda: UNUSED\ndef used(): return READ()",
        "from logproof.model.messages import UNUSED\ndef used(size=UNUSED): pass",
        "import sys\ndef used(): return sys.modules['any']",
        "def used(): return eval('any')",
        "def used(): return globals()",
    ],
)
@pytest.mark.parametrize("is_called", [False, True], ids=["not called", "called"])
def test_a_constant_counts_however_a_called_function_gets_it(is_repeated, code, is_called):
    is_unusual = code.startswith("import logproof.model.messages\n")
    functions = {OTHER: ("used",) if is_called else ()}
    assert is_repeated(*UNUSED, before={OTHER: code}, functions=functions) == (is_called or is_unusual)


@pytest.mark.parametrize(
    "code",
    [
        "from logproof.model.messages import TABLE, UNUSED\nTABLE[0] = UNUSED",
        "from logproof.model.messages import *",
        "from ..model.messages import LIMIT",
        "print(locals())",
    ],
)
def test_a_constant_counts_if_an_effect_may_use_it(is_repeated, code):
    assert is_repeated(*UNUSED, before={OTHER: code})


@pytest.mark.parametrize(
    "how", [{"functions": {MESSAGES: None}}, {"functions": {RUN: None}}, {"exposed": (RUN,)}, {"exposed": ("model/",)}]
)
def test_each_definition_counts_in_a_file_that_was_read_or_imported_by_name(is_repeated, how):
    assert is_repeated(*UNUSED, **how)


def test_a_constant_of_a_root_counts(is_repeated):
    assert is_repeated(*UNUSED, before={"checkers/engine.py": "from logproof.checkers.run import UNUSED"})


@pytest.mark.parametrize(("edit", "expected"), [(FIELD, True), (UNUSED, False)])
def test_each_class_counts_for_code_that_asks_for_subclasses(is_repeated, edit, expected):
    before = {OTHER: "def used(base): return base.__subclasses__()"}
    assert is_repeated(*edit, before=before, functions={OTHER: ("used",)}) == expected


@pytest.mark.parametrize(("member", "expected"), [("def __init_subclass__(cls): pass", True), ("size = 1", False)])
def test_a_class_counts_if_a_base_in_another_file_has_a_hook(is_repeated, member, expected):
    before = {
        "model/early.py": f"class Root:\n    {member}\nclass Base(Root): pass",
        OTHER: "from logproof.model.early import Base\nclass Own(Base):\n    size = 5",
    }
    assert is_repeated(OTHER, "size = 5", "size = 6", before=before) == expected


def test_a_definition_that_passes_another_binding_counts(is_repeated):
    before = {OTHER: "A = 1\nB = A\nA = 2\ndef used(): return B"}
    assert is_repeated(OTHER, "B = A\nA = 2", "A = 2\nB = A", before=before, functions={OTHER: ("used",)})


def test_a_decorator_is_harmless_only_if_it_is_the_one_of_python(is_repeated):
    before = {OTHER: "from logproof.model.early import cache\n@cache\ndef unused(size=5): pass"}
    assert is_repeated(OTHER, "size=5", "size=6", before=before)


@pytest.mark.parametrize(
    ("file", "expected"),
    [("checkers/known/two.json", False), ("model/new.py", False), ("model/early/__init__.py", True)],
)
def test_a_new_file_counts_only_if_it_hides_a_module(is_repeated, file, expected):
    assert is_repeated(file, "", "1") == expected


@pytest.mark.parametrize("file", [FOREIGN, "model/new.py"])
@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("SPEC = messages.make()", False),
        ("messages.LIMIT = 0", True),
        ("messages.TABLE.clear()", True),
        ("OLD = messages.TABLE.pop(0)", True),
        ("_ = setattr(messages, 'LIMIT', 0)", True),
    ],
)
def test_of_a_module_that_the_check_does_not_import_only_patches_count(is_repeated, file, statement, expected):
    source = FILES.get(file, "")
    assert is_repeated(file, source, f"{source}{statement}\n") == expected


def test_a_constant_counts_if_a_patch_beside_it_uses_it(is_repeated):
    assert is_repeated(FOREIGN, "SIZE = 1", "SIZE = 2")


SENTENCE = prose.FILE, "Little's law holds on", "Little's law is true on"


@pytest.mark.parametrize(
    ("how", "expected"),
    [
        ({}, False),
        ({"functions": {prose.FILE: (prose.PART,)}}, True),
        ({"before": {prose.FILE: "LENGTHS = [len(clause.sentence) for clause in CLAUSES.values()]"}}, True),
    ],
    ids=["not read", "read", "copied by the catalogue"],
)
def test_the_sentence_of_a_clause_counts_if_it_was_read(is_repeated, how, expected):
    assert is_repeated(*SENTENCE, **how) == expected


def test_a_second_edit_is_compared_with_what_the_check_has_used(is_repeated, tmp_path):
    assert not is_repeated(*UNUSED)
    (tmp_path / MESSAGES).write_text(FILES[MESSAGES].replace("STEP = 1", "STEP = 0"))
    assert KeptResults(tmp_path / "results").find(CHECK) is None


@pytest.mark.parametrize("folder", ["trees", "replaced"])
def test_a_check_is_repeated_if_the_cache_has_lost_the_earlier_version(is_repeated, tmp_path, folder):
    assert not is_repeated(MESSAGES, "", "")
    (tmp_path / MESSAGES).write_text(FILES[MESSAGES].replace(*UNUSED[1:]))
    KeptResults(tmp_path / "results")
    for path in (tmp_path / "results" / folder).iterdir():
        path.write_bytes(path.read_bytes()[:-1])
    assert KeptResults(tmp_path / "results").find(CHECK) is None


def test_a_module_that_raises_an_error_can_not_be_imported():
    assert [impact.can_import(file) for file in ("model/protocol.py", "model/missing.py")] == [True, False]
