"""A control panel on another machine: it reaches the admin port by TLS, with a token, and knows
nothing but what /openapi.json says."""
import http.client
import json
import os
import re
import ssl
import subprocess

from lib.ports import free_ports
from lib.server import ROOT, Server


class Reached(Server):
    """One whose admin port is open to others."""

    def write_config(self):
        if "far" not in self.ports:
            self.ports["far"], = free_ports(1)
        super().write_config()
        with open(self.config) as f:
            text = f.read()
        with open(self.config, "w") as f:
            f.write(re.sub(r'^admin: \{', 'admin: {tls: "127.0.0.1:%d", ' % self.ports["far"],
                           text, flags=re.M))


class Panel:
    def __init__(self, server, token):
        self.server, self.token = server, token
        self.doc = self.call("get", "/openapi.json")[1] if token else {"paths": {}}
        self.pages = self.doc["paths"]

    def call(self, method, path, body=None):
        return self.send(method, path, body)[:2]

    def send(self, method, path, body=None):
        """Its status, what it said, and the headers."""
        trust = ssl.create_default_context(cafile=self.server.path("ca.pem"))
        c = http.client.HTTPSConnection("localhost", self.server.ports["far"], timeout=30,
                                        context=trust)
        headers = {"Authorization": "Bearer " + self.token} if self.token else {}
        if body is not None:
            headers["Content-Type"] = "application/json"
        c.request(method.upper(), path, None if body is None else json.dumps(body), headers)
        r = c.getresponse()
        text = r.read()
        c.close()
        is_json = r.headers.get("Content-Type") == "application/json"
        return r.status, json.loads(text) if is_json else text.decode(), r.headers

    def do(self, summary, body=None, **names):
        """What the description says about it, by its first words."""
        (path, method, page), = [(p, m, page) for p, of in self.pages.items()
                                 for m, page in of.items()
                                 if page["summary"].startswith(summary)]
        assert {p["name"] for p in page["parameters"] if p["in"] == "path"} == set(names)
        status, said = self.call(method, path.format(**names), body)
        good, = [int(s) for s in page["responses"] if s < "300"]
        return status == good, said


def token(server, name, rights, *more, given=None):
    run = subprocess.run([os.path.join(ROOT, "ops", "token"), "add", "--data", server.data, name,
                          rights, *more], input=given, capture_output=True, text=True)
    assert run.returncode == 0, run.stderr
    return run.stdout.strip()


def faults(schema, value, doc, at="$"):
    """Where a value is not as the schema says. What an answer has must be described."""
    if "$ref" in schema:
        schema = doc["components"]["schemas"][schema["$ref"].rsplit("/", 1)[1]]
    if "oneOf" in schema:
        fits = [one for one in schema["oneOf"] if not faults(one, value, doc)]
        return [] if len(fits) == 1 else ["%s: %r fits %d of the choices" % (at, value, len(fits))]
    if value is None and schema.get("nullable"):
        return []
    kinds = {"string": str, "integer": int, "boolean": bool, "array": list, "object": dict}
    if type(value) is not kinds[schema["type"]]:
        return ["%s: %r is no %s" % (at, value, schema["type"])]
    if value not in schema.get("enum", [value]):
        return ["%s: %r is none of %s" % (at, value, schema["enum"])]
    if isinstance(value, int) and value < schema.get("minimum", value):
        return ["%s: %d is too small" % (at, value)]
    if isinstance(value, list):
        return [f for i, one in enumerate(value)
                for f in faults(schema["items"], one, doc, "%s[%d]" % (at, i))]
    return object_faults(schema, value, doc, at) if isinstance(value, dict) else []


def object_faults(schema, value, doc, at):
    if "properties" not in schema:  # of any kind
        return []
    known = schema["properties"]
    found = ["%s: there is no %s" % (at, k) for k in schema.get("required", []) if k not in value]
    found += ["%s: %s is not described" % (at, k) for k in value if k not in known]
    if "not" in schema:
        choices = schema["not"]["not"]["oneOf"]
        if sum(set(one["required"]) <= set(value) for one in choices) != 1:
            found.append("%s does not have exactly one of %s" % (at, choices))
    if not schema.get("minProperties", 0) <= len(value) <= schema.get("maxProperties", 99):
        found.append("%s has %d properties" % (at, len(value)))
    return found + [f for k, one in value.items() if k in known
                    for f in faults(known[k], one, doc, "%s.%s" % (at, k))]
