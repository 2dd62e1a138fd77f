"""Follows a page as an administrator does: types its commands and writes its files. The fixture `page` is a Reader.

    page.run(site, "Heading")                   all blocks of the section that have not run yet; returns their output
    page.step(site, "Heading")                  only the next one
    page.step(site, containing="hamgr fence")   the next one with this text
    page.start(site, "Heading")                 the next one, at a `Terminal`, while the test goes on
    page.take("Heading")                        the next `Block`, for a test that runs it in another way
    page.toml("Heading")                        the text of the section's first `toml` block; it need not be claimed

Without a heading they use all sections that the test claims. `run`, `step` and `start` take the fields of `How`.

An `sh` block runs with `sh -e`. A line `# on b`, `# on a, b and c`, `# on both nodes`, `# on each node`, `# on any
node`, `# on the arbiter` or `# on the client` says where the lines below it run. A remark may follow a comma or colon.
A block with the first line `# /its/path` is a file, also a `toml` block. It is written on all nodes that are on, unless
that line goes on (`# /its/path on the arbiter`) or the test says `on=`. Other `toml` blocks are left to the test.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from manual.exceptions import must_run
from manual.image import PYTHON
from manual.machines import Host, Machines, needs
from manual.pages import Block, Page
from manual.terminal import CTRL_C, PATIENCE, Terminal

_WATCHING = "(Ctrl-C will end this)"


@dataclass(frozen=True)
class How:
    """A command is named by the start of its line."""

    on: str = ""
    """Where a block runs that does not say it, as "b" or "a and b". Commands run on the first node by default."""
    fill: Mapping[str, str | re.Pattern[str]] = field(default_factory=dict)
    """{"TOKEN": "text"}. A compiled pattern stands for its last match in the output so far."""
    answers: Sequence[tuple[str, str]] = ()
    """(prompt, line), typed in this order at a terminal, on each machine. The prompt is a regular expression."""
    fails: Mapping[str, int] = field(default_factory=dict)
    """{"hamgr status --check": 1}: this command must end with this code. The block goes on."""
    interrupt: Mapping[str, str] = field(default_factory=dict)
    """{"hamgr watch": "web runs"}: Ctrl-C when the command has printed this expression. The block goes on."""
    retry: Sequence[str] = ()
    """["hamgr status"]: repeat this command until it succeeds. A person is slower than a script."""
    cwd: str = "/root"
    timeout: float = PATIENCE


class Reader:
    """output: of all blocks so far."""

    def __init__(self, name: str, *sections: str) -> None:
        self._page = Page(name)
        claimed = self._page.blocks(*sections)
        self._left = [block for block in claimed if must_run(block) or (block.language == "toml" and block.path)]
        self.output = ""

    def left_out(self) -> list[str]:
        return [str(block) for block in self._left if must_run(block)]

    def toml(self, section: str, index: int = 0) -> str:
        return [block.text for block in self._page.blocks(section) if block.language == "toml"][index]

    def take(self, *sections: str, containing: str = "") -> Block:
        block = self._waiting(sections, containing)[0]
        self._left.remove(block)
        return block

    def run(self, site: Machines, *sections: str, **how: Any) -> str:
        return "".join(self.step(site, *sections, **how) for _ in self._waiting(sections))

    def step(self, site: Machines, *sections: str, containing: str = "", **how: Any) -> str:
        return self.follow(site, self.take(*sections, containing=containing), **how)

    def start(self, site: Machines, *sections: str, containing: str = "", **how: Any) -> Terminal:
        way = How(**how)
        ((host, text),) = _parts(site, self.take(*sections, containing=containing), way)
        return _at_terminal(host, self._script(text, way), way)

    def follow(self, site: Machines, block: Block, **how: Any) -> str:
        """Run a block from `take`, as often as you like."""
        way, before = How(**how), len(self.output)
        try:
            if block.path:
                self._write(site, block, way)
                return ""
            for host, text in _parts(site, block, way):
                script = self._script(text, way)
                if way.answers or _WATCHING in script:
                    self.output += _at_terminal(host, script, way).finish(timeout=way.timeout)
                else:
                    self.output += host.run(script, timeout=way.timeout)
        except AssertionError as error:
            error.add_note(f"in {block}")
            raise
        return self.output[before:]

    def _waiting(self, sections: Sequence[str], containing: str = "") -> list[Block]:
        found = [block for block in self._page.blocks(*sections) if block in self._left and containing in block.text]
        assert found, f"{self._page.name}: no claimed block is left to run: {sections} {containing}"
        return found

    def _write(self, site: Machines, block: Block, how: How) -> None:
        """As an editor does: the directory must exist, and a file keeps its mode."""
        said = re.match(r"(?:#!.*\n)?# /.*?\bon (.*)", block.text)
        for host in _hosts(site, said[1] if said else how.on or "each node"):
            host.run(f"cat >{shlex.quote(self._filled(block.path, how))}", stdin=self._filled(block.text, how))

    def _filled(self, text: str, how: How) -> str:
        for placeholder, value in how.fill.items():
            if placeholder in text:
                found = [value] if isinstance(value, str) else value.findall(self.output)
                assert found, f"nothing printed {value} for {placeholder}:\n{self.output}"
                text = text.replace(placeholder, found[-1])
        return text

    def _script(self, text: str, how: How) -> str:
        if re.search(r"\b(ssh|scp) ", text):
            needs("sshd")
        lines = [_wrapped(line, how) for line in re.split(r"(?<!\\)\n", text)]
        return self._filled("\n".join([f"cd {shlex.quote(how.cwd)}", *lines]), how)


def _wrapped(line: str, how: How) -> str:
    for start, code in how.fails.items():
        if line.startswith(start):
            return f'_code=0; {{ {line}\n}} || _code=$?; [ $_code = {code} ] || {{ echo "exit code $_code"; exit 1; }}'
    for number, start in enumerate(how.interrupt):
        if line.startswith(start):
            return f"echo '{_WATCHING}' {number}; {{ {line}\n}} || [ $? = 130 ]"
    return f"until {line}\ndo sleep 0.5; done" if line.startswith(tuple(how.retry)) else line


def _at_terminal(host: Host, script: str, how: How) -> Terminal:
    terminal = host.start_at_terminal(script)
    for prompt, line in how.answers:
        terminal.answer(prompt, line)
    for _ in range(script.count(_WATCHING)):
        number = int(terminal.expect(re.escape(_WATCHING) + r" (\d+)\n")[1])
        terminal.answer(list(how.interrupt.values())[number], CTRL_C)
    return terminal


def _parts(site: Machines, block: Block, how: How) -> Iterator[tuple[Host, str]]:
    assert block.language in ("sh", "python"), f"{block} needs the first line `# /its/path`"
    pieces = [how.on or "any node", *re.split(r"(?m)^# on (.*)\n", block.text)]
    for where, text in zip(pieces[::2], pieces[1::2], strict=True):
        for host in _hosts(site, where) if text.strip() else ():
            yield host, text if block.language == "sh" else shlex.join([PYTHON, "-c", text])


def _hosts(site: Machines, where: str) -> list[Host]:
    names: list[str] = []
    for words in re.split(r",? and |, ", re.split(r"[:;()]", where)[0].strip(" .")):
        name = re.sub(r"^(the|node) | (host|machine)$", "", words)
        if re.match(r"(both|all|each|every) (\w+ )?arbiter", words):
            names += site.options.arbiter_names
        elif re.match(r"(both|all|each|every)\b", words):
            names += [node.name for node in site.nodes]
        elif re.match(r"(any|one|either) node", words):
            names.append(site.nodes[0].name)
        elif name in site.options.machine_names:
            names.append(name)
        else:
            is_remark = names and len(name) > 1 and f", {words}" in where
            assert is_remark, f"`# on {where}`: there is no machine {name!r}"
            break
    return [site[name] for name in names]
