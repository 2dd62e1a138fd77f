"""Keeps the arbiter's records in etcd, for several arbiter hosts."""
