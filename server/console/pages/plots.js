// plots.js: turns samples of the nodes' metrics into plots, for the console and for the page that
// `tidemark status --html` writes. That page embeds this file, so it imports nothing. Chart.js must
// be loaded before a Plot is created.
//
// A sample is { time, nodes: [{ id, sampled, metrics }] }, as GET /cluster/health returns it, with
// times in milliseconds. A panel is { title, metric, how, by, unit }, as in panels.py.

const PERCENTILE = 0.99;
const GAP_MILLISECONDS = 15000; // lines are interrupted between samples that are further apart
const RESIZE_MILLISECONDS = 200;
const LINE_COLORS = 6; // plots.css defines --line-0 and so on
const NEUTRAL = '#76858f'; // of the axes; legible on light and on dark backgrounds
// Outcomes have fixed colors. No other line is red or green.
const OUTCOME_COLORS = {
  delivered: 'good',
  ok: 'good',
  refused: 'bad',
  failed: 'bad',
  deferred: 'warn',
  unavailable: 'warn',
};

const sum = values => values.reduce((total, value) => total + value, 0);

// Interpolates like histogram_quantile() of Prometheus, over the histograms of several nodes.
// Returns 0 if nothing was counted.
function percentile(histograms) {
  const countOf = key => sum(histograms.map(histogram => histogram[key] ?? 0));
  const wanted = countOf('+Inf') * PERCENTILE;
  let [low, below] = [0, 0];
  if (wanted === 0) return 0;
  for (const key of Object.keys(histograms[0])
    .filter(each => each !== '+Inf')
    .sort((a, b) => a - b)) {
    const count = countOf(key);
    if (count >= wanted) return low + ((key - low) * (wanted - below)) / (count - below);
    [low, below] = [Number(key), count];
  }
  return low;
}

// Returns the value of one series of one node, or null if it has none yet. Counters are compared
// node by node, so that a node that stops or restarts does not distort the sum.
function nodeValue(how, value, old, node, before) {
  if (how === 'value') return value;
  if (how === 'age') return value > 0 ? node.sampled / 1000 - value : null; // 0 means never
  if (how === 'until') return value - node.sampled / 1000;
  if (!before) return null;
  if (how === 'rate')
    return (Math.max(value - (old ?? 0), 0) * 1000) / (node.sampled - before.sampled);
  return Object.fromEntries(
    Object.entries(value).map(([le, n]) => [le, Math.max(n - (old?.[le] ?? 0), 0)]),
  );
}

// Returns the value of each line of a panel. `pairs` has the two latest readings of each node.
export function valuesOf(panel, pairs) {
  const metric = panel.metric + (panel.how === 'percentile' ? '_bucket' : '');
  const lines = new Map();
  for (const [node, before] of pairs) {
    for (const [label, current] of Object.entries(node.metrics[metric] ?? {})) {
      const line = panel.by === 'instance' ? `node ${node.id}` : label;
      const value = nodeValue(panel.how, current, before?.metrics[metric]?.[label], node, before);
      if (value !== null) lines.set(line, [...(lines.get(line) ?? []), value]);
    }
  }
  const combine =
    { value: sum, rate: sum, percentile }[panel.how] ?? (values => Math.min(...values));
  return new Map([...lines].map(([line, values]) => [line, Math.max(combine(values), 0)]));
}

const SCALES = {
  bytes: [
    [1e12, ' TB'],
    [1e9, ' GB'],
    [1e6, ' MB'],
    [1e3, ' KB'],
    [1, ' B'],
  ],
  s: [
    [86400, ' d'],
    [3600, ' h'],
    [1, ' s'],
    [1e-3, ' ms'],
  ],
  ops: [
    [1e3, 'k/s'],
    [1, '/s'],
  ],
  percentunit: [[0.01, ' %']],
  short: [
    [1e6, 'M'],
    [1e3, 'k'],
    [1, ''],
  ],
};

function formatted(value, unit) {
  const [factor, suffix] = SCALES[unit].find(([least]) => value >= least) ?? SCALES[unit].at(-1);
  return Number((value / factor).toPrecision(3)) + suffix;
}

const clockOf = time => new Date(time).toLocaleTimeString('en-GB');
const color = name =>
  getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

function add(parent, tag, className, text = '') {
  return parent.appendChild(
    Object.assign(document.createElement(tag), { className, textContent: text }),
  );
}

// Returns up to three ticks at round times.
function timeTicks(from, to) {
  const step =
    1000 *
    ([1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800].find(s => s * 3000 >= to - from) ?? 3600);
  const ticks = [];
  for (let value = Math.ceil(from / step) * step; value <= to; value += step) ticks.push({ value });
  return ticks;
}

function chartOptions(unit) {
  const ticks = { color: NEUTRAL, font: { size: 11, family: color('font') } };
  return {
    animation: false,
    responsive: false,
    maintainAspectRatio: false,
    parsing: false,
    spanGaps: GAP_MILLISECONDS,
    interaction: { mode: 'nearest', axis: 'x', intersect: false },
    elements: { line: { borderWidth: 2, borderJoinStyle: 'round' } },
    scales: {
      x: {
        type: 'linear',
        grid: { display: false, drawBorder: false },
        ticks: { ...ticks, maxRotation: 0, callback: clockOf },
        afterBuildTicks: axis => {
          axis.ticks = timeTicks(axis.min, axis.max);
        },
      },
      y: {
        min: 0,
        suggestedMax: unit === 's' ? 0.001 : unit === 'percentunit' ? 0.01 : 1,
        grid: { color: `${NEUTRAL}38`, drawBorder: false },
        ticks: { ...ticks, maxTicksLimit: 5, callback: value => formatted(value, unit) },
      },
    },
    plugins: {
      legend: { display: false },
      tooltip: {
        callbacks: {
          title: ([item]) => clockOf(item.parsed.x),
          label: item => `${item.dataset.label}: ${formatted(item.parsed.y, unit)}`,
        },
      },
    },
  };
}

export class Plot {
  #lines = new Map(); // the points of each line
  #pairs = new Map(); // by node, its latest reading and the previous one

  // Appends an empty plot to `parent`.
  constructor(parent, panel) {
    const figure = add(parent, 'figure', 'plot');
    add(figure, 'figcaption', '', panel.title);
    const box = add(figure, 'div', 'canvas');
    const canvas = add(box, 'canvas', '');
    canvas.setAttribute('aria-hidden', 'true'); // the legend has the current values
    this.panel = panel;
    this.legend = add(figure, 'ul', 'legend');
    this.chart = new globalThis.Chart(canvas, {
      type: 'line',
      data: {},
      options: chartOptions(panel.unit),
    });
    // Chart.js would follow every change of the size immediately, which makes the plot flicker.
    const fit = () => this.chart.canvas && this.chart.resize(box.clientWidth, box.clientHeight);
    let timer;
    new ResizeObserver(() => {
      clearTimeout(timer);
      timer = setTimeout(fit, timer ? RESIZE_MILLISECONDS : 0);
    }).observe(box);
  }

  add({ time, nodes }) {
    this.#pairs = new Map(
      nodes
        .filter(node => node.metrics)
        .map(node => {
          const [last, earlier] = this.#pairs.get(node.id) ?? [];
          const before = last?.sampled === node.sampled ? earlier : last;
          return [
            node.id,
            [node, node.sampled - before?.sampled <= GAP_MILLISECONDS ? before : null],
          ];
        }),
    );
    for (const [line, y] of valuesOf(this.panel, this.#pairs.values())) {
      if (!this.#lines.has(line)) this.#lines.set(line, []);
      this.#lines.get(line).push({ x: time, y });
    }
  }

  // Draws the period between two times, and forgets earlier points. Services and outcomes that did
  // not occur in the period are omitted.
  draw(from, to) {
    const datasets = [...this.#lines]
      .map(([label, points], i) => {
        const data = points.filter(point => point.x >= from);
        const stroke = color(OUTCOME_COLORS[label] ?? `line-${i % LINE_COLORS}`);
        this.#lines.set(label, data);
        return {
          label,
          data: [...data],
          borderColor: stroke,
          backgroundColor: stroke,
          pointRadius: data.length > 1 ? 0 : 2,
        };
      })
      .filter(({ data }) => data.some(point => point.y > 0 || this.panel.by === 'instance'));
    this.legend.replaceChildren();
    for (const { label, data, borderColor } of datasets) {
      const item = add(this.legend, 'li', '');
      add(item, 'i', '').style.background = borderColor;
      item.append(`${label}: `);
      add(item, 'b', '', formatted(data.at(-1).y, this.panel.unit));
    }
    if (datasets.length === 0) add(this.legend, 'li', '', 'Nothing in this period');
    Object.assign(this.chart.options.scales.x, { min: from, max: to });
    this.chart.data.datasets = datasets;
    this.chart.update();
  }
}
