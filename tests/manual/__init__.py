"""Runs the manual literally, on fresh machines.

    from manual.machines import Machines
    from manual.reader import Reader

    @pytest.mark.manual("docs/keys.md", "Change the key", "Retire a key")      # without headings: the whole page
    def test_the_key_changes_while_the_cluster_runs(office: Machines, page: Reader) -> None:
        page.run(office, "Change the key")
        assert "retired" in page.run(office, "Retire a key", fill={"ID": "1"})
        office.wait_until_runs(web="a")

The test fails if it leaves out a block of these sections. `test_pages.py` fails for a block that no test claims.

conftest.py     the fixtures: `page`, `office`, `machine` and `machines`
reader.py       runs blocks: placeholders, prompts, failures, Ctrl-C
machines.py     fresh machines: commands, files, power
office.py       the manual's cluster on them
pages.py        finds the blocks of a page
exceptions.py   the blocks that cannot run here
"""
