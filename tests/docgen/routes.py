"""routes.md, from the OpenAPI document of the web console, which includes the admin API's."""
import re
from collections.abc import Iterator
from typing import Any

from docgen import markup

Json = dict[str, Any]

INTRODUCTION = """See [The admin API](../admin-api.md) for access and tokens. `/openapi.json` has
    the complete schemas, for generators of clients. Below, a question mark follows an optional
    key."""
# The roles in the order in which the page lists them, and who has each.
ROLES = {
    "operator": "Root, the server's user, a token with the scope `all`, or an account with this "
                "role",
    "read-only": "A token with the scope `read`",
    "domain-admin": "A token with the scope `domain:NAME`, or an account with this role, within "
                    "its domain",
    "support": "An account with this role, in the web console",
    "user": "Any other account, in the web console",
}
# The sections of the page, and the first words of their paths. The last one takes all others.
SECTIONS = {
    "Accounts": ("accounts", "former-names", "erasures", "busy", "sharing"),
    "Domains and aliases": ("domains", "aliases", "usage"),
    "Tokens": ("tokens",),
    "Health and metrics": ("healthz", "readyz", "serving", "status", "metrics"),
    "Cluster": ("cluster",),
    "Backups and stored data": ("copy", "chunks", "scrub", "cold", "standby"),
    "Web console": ("session", "me"),
    "Other routes": (),
}


def type_of(schema: Json) -> str:
    """Returns a short description of a JSON schema, with links to the named ones."""
    if "$ref" in schema:
        text = markup.link(schema["$ref"].rpartition("/")[2] + " object")
    elif "enum" in schema:
        text = " or ".join("`%s`" % value for value in schema["enum"] if value is not None)
    elif alternatives := schema.get("oneOf") or schema.get("anyOf") or schema.get("allOf"):
        text = " or ".join(map(type_of, alternatives))
    elif schema.get("type") == "array":
        text = "array of " + type_of(schema["items"])
    elif schema.get("properties"):
        text = "{%s}" % fields_of(schema)
    else:
        text = schema.get("type", "any value")
    return text + (" or null" if schema.get("nullable") else "")


def fields_of(schema: Json) -> str:
    required = schema.get("required", [])
    return ", ".join("`%s`%s: %s" % (name, "" if name in required else "?", type_of(field))
                     for name, field in schema["properties"].items())


def content_of(holder: Json) -> str:
    """Describes the body of a request or a response."""
    for media_type, content in holder.get("content", {}).items():
        is_json = media_type == "application/json"
        return type_of(content["schema"]) if is_json else "`%s`" % media_type
    return "no body"


def facts_of(operation: Json, is_console_only: bool) -> Iterator[str]:
    roles = sorted(operation["x-roles"], key=list(ROLES).index)
    yield "Roles: " + ", ".join("`%s`" % role for role in roles) + (
        ", only in the web console" if is_console_only else "")
    if operation.get("x-public"):
        yield "Needs no credentials, except over TLS and in the web console"
    for parameter in operation.get("parameters", []):
        if parameter["in"] == "query":
            meaning = markup.escape(parameter["description"])
            yield "Parameter `%s`: %s" % (parameter["name"], meaning)
    if "requestBody" in operation:
        yield "Body: " + content_of(operation["requestBody"])
    for status, response in operation["responses"].items():
        if status.startswith("2"):
            yield "Response %s: %s" % (status, content_of(response))
    if "x-audit-action" in operation:
        yield "Action in the audit log: `%s`" % operation["x-audit-action"]


def section_of(path: str) -> str:
    word = re.split(r"[/.]", path)[1]
    return next(name for name, words in SECTIONS.items() if word in words or not words)


def render(console: Json, admin: Json) -> str:
    """Takes the documents that the console and the admin port serve."""
    assert set(admin["paths"]) <= set(console["paths"])
    roles = [["`%s`" % role, who] for role, who in ROLES.items()]
    blocks = [markup.paragraph(markup.escape(console["info"]["description"])),
              markup.paragraph(INTRODUCTION), "## Roles",
              markup.table(["Role", "Who has it"], roles)]
    for section in SECTIONS:
        blocks.append("## " + section)
        for path in sorted(p for p in console["paths"] if section_of(p) == section):
            for method, operation in console["paths"][path].items():
                facts = facts_of(operation, path not in admin["paths"])
                blocks += ["### %s %s" % (method.upper(), path),
                           markup.paragraph(markup.escape(operation["summary"])),
                           "\n".join(map(markup.item, facts))]
    errors = {status: response["description"] for methods in console["paths"].values()
              for operation in methods.values()
              for status, response in operation["responses"].items() if status[0] in "45"}
    blocks += ["## Errors", markup.table(["Status", "Meaning"], [
        [status, markup.escape(text)] for status, text in sorted(errors.items())]), "## Objects"]
    for name, schema in sorted(console["components"]["schemas"].items()):
        blocks += ["### %s object" % name, markup.paragraph(type_of(schema))]
        if "description" in schema:
            blocks.append(markup.paragraph(markup.escape(schema["description"])))
    return markup.page("Routes of the admin API", "the operation table in server/admin", blocks)
