"""Renders the pages of docs/reference/ from the product's tables. tests/lint/reference runs it."""
