"""ops/account: accounts of a running server."""
