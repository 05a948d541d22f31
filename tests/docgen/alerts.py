"""alerts.md, from the alerting rules for Prometheus."""
import importlib
import os
import re
from typing import Any

from docgen import markup

# mypy rejects a plain import without PyYAML's type stubs, and an ignore comment with them.
yaml = importlib.import_module("yaml")

RULES = "ops/monitoring/alerts.yml"
DOCS = "file:///usr/share/doc/tidemark/docs/"
SEVERITIES = {"critical": "Users are affected now, or will be after one more failure.",
              "warning": "These problems need attention within days."}
INTRODUCTION = """These are the rules of `/usr/lib/tidemark/ops/monitoring/alerts.yml`. See
    [Monitoring](../monitoring.md#prometheus-and-grafana) for how to install them."""
INHIBITION = """With the inhibition rules of `alertmanager.yml`, the alert for a cause mutes the
    alerts for its effects. `TidemarkPartitionWithoutLeader` is never muted, because it means that
    failover has not worked. Your own alerts can take part through the labels that `alerts.yml`
    explains."""

Rule = dict[str, Any]


def procedure_link(url: str) -> str:
    """Returns a link to a section of the manual, with the section's heading as its text."""
    page, _, anchor = url.removeprefix(DOCS).partition("#")
    with open(os.path.join("docs", page), encoding="utf-8") as f:
        headings = {markup.anchor(h): h for h in re.findall(r"^#+ (.*)", f.read(), re.M)}
    assert anchor in headings, "%s: the link to %s leads nowhere" % (RULES, url)
    return "[%s](../%s#%s)" % (headings[anchor], page, anchor)


def muting(rule: Rule, rules: list[Rule]) -> list[str]:
    """Returns sentences that name the alerts that mute this one."""
    sentences = []
    for label, where in ("covered_by", "in the cluster"), ("covered_on_node_by", "on the node"):
        problems = rule["labels"].get(label, "").split()
        names = [markup.link(r["alert"]) for r in rules
                 if r["labels"].get("problem") in problems and r is not rule]
        if names:
            sentences.append("Muted by these alerts %s: %s." % (where, ", ".join(names)))
    return sentences


def describe(rule: Rule, rules: list[Rule]) -> list[str]:
    name, notes = rule["alert"], rule["annotations"]
    own_section = DOCS + "reference/alerts.md#" + markup.anchor(name)
    assert notes["runbook_url"] == own_section, "%s must link to %s" % (name, own_section)
    delay = " The alert fires after %s." % rule["for"] if "for" in rule else ""
    return ["### " + name,
            markup.paragraph("**Condition:** " + markup.escape(notes["condition"]) + delay),
            markup.paragraph("**Advice:** %s See %s." % (markup.escape(notes["description"]),
                                                         procedure_link(notes["procedure_url"]))),
            "```\n%s\n```" % markup.paragraph(rule["expr"]),
            *map(markup.paragraph, muting(rule, rules))]


def render() -> str:
    with open(RULES, encoding="utf-8") as f:
        rules = [r for group in yaml.safe_load(f)["groups"] for r in group["rules"] if "alert" in r]
    assert {rule["labels"]["severity"] for rule in rules} <= set(SEVERITIES)
    blocks = [markup.paragraph(INTRODUCTION), "## One notification for one cause",
              markup.paragraph(INHIBITION)]
    for severity, meaning in SEVERITIES.items():
        blocks += ["## %s alerts" % severity.capitalize(), meaning]
        blocks += [block for rule in rules if rule["labels"]["severity"] == severity
                   for block in describe(rule, rules)]
    return markup.page("Alerts", RULES, blocks)
