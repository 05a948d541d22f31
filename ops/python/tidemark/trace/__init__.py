"""The command ops/trace: what happened to the messages of an account."""
