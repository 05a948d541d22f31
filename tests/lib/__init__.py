"""The helpers that several folders of tests use."""
