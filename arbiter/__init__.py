"""The arbiter: one durable vote a cluster, to break ties.

Each part imports only those after it: server, operator/, serving/, stores, config, etcd/, enrolment/ and votes/.
"""
