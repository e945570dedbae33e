"""The names of a check's inputs mean the files of whichever checkout is asking."""

from logproof.checkers.host import watched_reads
from logproof.checkers.host.cache_key import inputs


def use_model_in(folder, monkeypatch):
    for module in (inputs, watched_reads):
        monkeypatch.setattr(module, "places", lambda: {"{logproof.model}": str(folder)})


def test_a_file_in_a_linked_folder_is_an_input_of_its_own_in_each_checkout(tmp_path, monkeypatch):
    versions = set()
    for checkout in "first", "second":
        model = tmp_path / checkout / "model"
        common = tmp_path / checkout / "common"
        for folder in model, common:
            folder.mkdir(parents=True)
            (folder / "limits.py").write_text(f"NAME = {checkout!r}")
        (model / "common").symlink_to(common)
        use_model_in(model, monkeypatch)
        plain, linked = (inputs.portable(str(model / name)) for name in ("limits.py", "common/limits.py"))
        assert (watched_reads.tree_name(plain), watched_reads.tree_name(linked)) == ("model/limits.py", "")
        assert linked == "{logproof.model}/common/limits.py"
        versions.add(inputs.input_version(f"file:{linked}"))
    assert len(versions) == 2
