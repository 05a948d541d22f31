"""dashboard.py: prints the dashboard for Grafana, ops/monitoring/dashboard.json. Nobody writes that
by hand:

    PYTHONPATH=ops/python python3 -m tidemark.dashboard >ops/monitoring/dashboard.json
"""
from __future__ import annotations

import json
from typing import Any

from tidemark.panels import OUTCOME_COLORS, PANELS, Panel

SOURCE = {"type": "prometheus", "uid": "${source}"}
WIDTH, HEIGHT, ACROSS = 8, 7, 3  # of a panel, in Grafana's grid of 24 columns


def color_overrides(panel: Panel) -> list[dict[str, Any]]:
    return [{"matcher": {"id": "byName", "options": outcome},
             "properties": [{"id": "color", "value": {"mode": "fixed", "fixedColor": color}}]}
            for outcome, color in OUTCOME_COLORS.items() if panel.by == "outcome"]


def panel_json(number: int, panel: Panel) -> dict[str, Any]:
    return {
        "id": number + 1, "type": "timeseries", "title": panel.title, "datasource": SOURCE,
        "gridPos": {"x": number % ACROSS * WIDTH, "y": number // ACROSS * HEIGHT, "w": WIDTH,
                    "h": HEIGHT},
        "fieldConfig": {"defaults": {"unit": panel.unit, "min": 0},
                        "overrides": color_overrides(panel)},
        "targets": [{"refId": "A", "datasource": SOURCE, "expr": panel.query(),
                     "legendFormat": "{{%s}}" % panel.by}],
    }


def variables() -> list[dict[str, Any]]:
    return [{"name": "source", "label": "Prometheus", "type": "datasource", "query": "prometheus"},
            {"name": "job", "label": "Cluster", "type": "query", "datasource": SOURCE, "refresh": 1,
             "query": "label_values(tidemark_build_info, job)"}]


def dashboard() -> dict[str, Any]:
    return {"uid": "tidemark", "title": "Tidemark", "schemaVersion": 38, "refresh": "30s",
            "time": {"from": "now-6h", "to": "now"}, "templating": {"list": variables()},
            "panels": [panel_json(n, panel) for n, panel in enumerate(PANELS)]}


if __name__ == "__main__":
    print(json.dumps(dashboard(), indent=1))
