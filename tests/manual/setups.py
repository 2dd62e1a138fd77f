"""What the tests of `hamgr setup` share."""

from __future__ import annotations

from manual.machines import BMC_PASSWORD, Host, Machines
from manual.terminal import Terminal

OPTIONS = (
    "--yes --cluster office --deadtime 6s --address 10.0.0.100 --fence-user hamgr --fence-password-file bmc.password"
    " --node a=10.0.0.1,10.0.1.1 --node b=10.0.0.2,10.0.1.2 --fence-address a=10.0.9.21 --fence-address b=10.0.9.22"
)


def token_of(terminal: Terminal) -> str:
    return terminal.expect(r"hamgr setup --join (\S+)\n")[1]


def begin(host: Host, options: str) -> tuple[Terminal, str]:
    """The setup that waits, and the line for the other machines."""
    host.write("/root/bmc.password", f"{BMC_PASSWORD}\r\n".encode("utf-16"), 0o600)
    terminal = host.start_at_terminal(f"hamgr setup {options}")
    return terminal, f"hamgr setup --yes --join {token_of(terminal)}"


def wait_for_state(site: Machines, asked: str, node: str, state: str) -> None:
    def reached() -> bool:
        return (node, state) in [(one["name"], one["state"]) for one in site.status(asked)["nodes"]]

    site.wait(reached, 120, f"{node} to be {state}")


def wait_for_words(host: Host, words: str) -> None:
    host.insist(f"hamgr status | grep -F '{words}' || {{ hamgr status; sleep 1; false; }}")
