"""The program of ops/domain."""
