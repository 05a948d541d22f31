"""ops/cluster: a cluster of real processes on this machine."""
