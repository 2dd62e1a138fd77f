"""The admin port: a child process of hamgrd that takes calls from the network, and passes them to the local socket.

hamgrd has real-time priority, and its node is fenced if it stalls or dies. So handshakes, connections and slow readers
cost only this process. It has one connection to hamgrd, and it paces the calls on it. Only `keeper` runs in hamgrd.
"""
