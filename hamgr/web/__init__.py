"""`hamgr-web`: a read-only page and Prometheus metrics. It is a client of hamgrd, in a process of its own.

main.py         the command line
server.py       the HTTP routes; access.py and passwords.py say who may use them
observer.py     the one connection to a cluster; reasons.py and timeline.py keep what it learns
metrics.py      the metrics, declared once
feed.py         the messages to browsers; view.py chooses their words
page/           the files that the browser runs, as they are
"""
