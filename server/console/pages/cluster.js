// cluster.js: the health of the cluster, its nodes, and live plots.
import { get, session } from './api.js';
import { capacityCard } from './capacity.js';
import { fill, h } from './dom.js';
import { capitalized, clock, counted, number, size, time } from './format.js';
import { Plot } from './plots.js';
import { standbyCard } from './standby.js';
import { badge, bar, card, copyable, heading, muted, notice, table, usage } from './widgets.js';

const POLL_MILLISECONDS = 1000;
const TIMEOUT_MILLISECONDS = 5000;
const SHORTEST_PERIOD_MILLISECONDS = 60000;
const LONGEST_PERIOD_MILLISECONDS = 300000;
const EVENTS_MAX = 8;
const PANELS = [
  {
    title: 'Commands',
    metric: 'tidemark_command_seconds_count',
    how: 'rate',
    by: 'service',
    unit: 'ops',
  },
  {
    title: 'Latency (99th percentile)',
    metric: 'tidemark_command_seconds',
    how: 'percentile',
    by: 'service',
    unit: 's',
  },
  {
    title: 'Deliveries',
    metric: 'tidemark_lmtp_deliveries_total',
    how: 'rate',
    by: 'outcome',
    unit: 'ops',
  },
];
const STATE_TONES = { up: 'good', down: 'bad' };

// These outlive the page, so that a visit to another page does not clear the plots.
let samples = [];
let changes = []; // { time, text }, the newest first

// Returns the other nodes that were last known to be up and to have a console.
export const otherConsoles = () =>
  (samples.at(-1)?.nodes ?? []).filter(
    node => node.id !== session.node && node.state !== 'down' && /^https?:\/\//.test(node.console),
  );

// Describes what is different between two samples. A failover is over within two seconds, and a
// small partition moves even faster, so an operator would otherwise miss them.
function differences(before, health) {
  const old = new Map(before.nodes.map(node => [node.id, node]));
  const states = health.nodes
    .filter(node => node.state !== old.get(node.id)?.state)
    .map(node => `Node ${node.id} is ${node.state}.`);
  const gains = (key, verb, noun) =>
    health.nodes
      .map(node => [node, node[key] - (old.get(node.id)?.[key] ?? 0)])
      .filter(([node, gain]) => node.state !== 'down' && gain > 0)
      .map(([node, gain]) => `Node ${node.id} ${verb} ${counted(gain, noun)}.`);
  return [
    ...states,
    ...gains('holds', 'now holds', 'more replica'),
    ...gains('leads', 'became the leader of', 'more partition'),
    ...(health.healthy && !before.healthy ? ['The cluster is healthy again.'] : []),
  ];
}

function record(health) {
  const texts = samples.length > 0 ? differences(samples.at(-1), health) : [];
  if (texts.length > 0)
    changes = [{ time: health.time, text: texts.join(' ') }, ...changes].slice(0, EVENTS_MAX);
  samples = [
    ...samples.filter(each => each.time > health.time - LONGEST_PERIOD_MILLISECONDS),
    health,
  ];
}

// A line of advice is a command, possibly with a comment, or a sentence.
function adviceLine(line, index) {
  const label = index === 0 && h('span.name', 'What to do: ');
  const [command, comment] = line.split(/ {2,}# /);
  if (!/^(tidemark|\S*ops\/\w+|systemctl|journalctl|nc)( |$)/.test(command))
    return h('p', label, capitalized(line));
  return [
    (label || comment) && h('p', label, comment && `${capitalized(comment)}:`),
    copyable(command),
  ];
}

function healthNotices({ healthy, problems, nodes, partition_count: partitions }) {
  const summary = `${counted(nodes.length, 'node')} and ${counted(partitions, 'partition')}. All accounts are available.`;
  return [
    healthy && notice('good', 'Healthy', h('p', summary)),
    problems.map(({ severity, what, detail, since, impact, advice }) =>
      notice(
        severity === 'warning' ? 'warn' : 'bad',
        capitalized(detail ?? what),
        h(
          'p',
          since && muted(`Since ${time(since).replace('Today, ', '')}. `),
          h('span.name', 'Impact on users: '),
          impact,
        ),
        advice.split('\n').filter(Boolean).map(adviceLine),
      ),
    ),
  ];
}

function nodesCard({ nodes, node: serving, moving, partition_count: partitions }) {
  const movesTo = node => moving.filter(move => move.to === node.id).length;
  return card(
    'Nodes',
    {},
    table(
      [
        [
          'Node',
          node => [
            h('strong', `Node ${node.id}`),
            node.id === serving && muted(' serves this page'),
          ],
        ],
        [
          'State',
          node => badge(capitalized(node.state), STATE_TONES[node.state] ?? 'warn'),
          'short',
        ],
        ['Leader of', node => [counted(node.leads, 'partition'), bar(node.leads / partitions)]],
        [
          'Replicas',
          node => [number(node.holds), movesTo(node) > 0 && muted(` +${movesTo(node)}`)],
          'number',
        ],
        ['Clients', node => node.metrics?.tidemark_connections?.[''] ?? '–', 'number'],
        [
          'Disk used',
          node =>
            node.disk_total
              ? usage(node.disk_total - node.disk_free, node.disk_total, bytes => size(bytes, 1000))
              : '–',
          'wide',
        ],
        nodes.some(node => node.address) && [
          'Address',
          node => [node.address.split(',')[0], node.zone && muted(` ${node.zone}`)],
          'wide',
        ],
      ],
      nodes,
      'No nodes are known.',
      Infinity,
    ),
  );
}

function movesCard({ moving }) {
  const about = `${counted(moving.length, 'partition is', 'partitions are')} being copied.`;
  return (
    moving.length > 0 &&
    card(
      'Moving',
      { about },
      table(
        [
          ['Partition', move => `Partition ${move.partition}`],
          ['From', move => `Node ${move.from}`],
          ['To', move => `Node ${move.to}`],
          [
            'Progress',
            move =>
              move.percent == null ? 'Starting' : [`${move.percent} %`, bar(move.percent / 100)],
          ],
        ],
        moving.slice(0, EVENTS_MAX),
      ),
    )
  );
}

const changesCard = () =>
  changes.length > 0 &&
  card(
    'Changes while you watched',
    {},
    h(
      'div.stack',
      h(
        'ol.timeline',
        changes.map(each => h('li', h('time', clock(each.time / 1000)), each.text)),
      ),
    ),
  );

// Replaces the content only if it has changed, so that polling keeps the selection and the focus.
function redraw(element, content) {
  const next = h('div', content);
  if (next.textContent !== element.dataset.text) {
    element.dataset.text = next.textContent;
    element.replaceChildren(...next.childNodes);
  }
}

export async function clusterPage({ signal }) {
  const first = await get('cluster/health');
  await import('./chart.min.js'); // only now, because browsers do not retry a failed import
  const [state, status, nodes, work, grid] = [
    h('span'),
    h('div.stack', { role: 'status' }),
    h('div.stack'),
    h('div.stack'),
    h('div.plots'),
  ];
  const plots = PANELS.map(panel => new Plot(grid, panel));
  const live = h('div.stack', status, nodes, grid, work);
  const draw = health => {
    record(health);
    fill(state, badge('Live', 'info'));
    redraw(status, healthNotices(health));
    redraw(
      nodes,
      [nodesCard, capacityCard, standbyCard, movesCard].map(cardOf => cardOf(health)),
    );
    redraw(work, changesCard());
    for (const plot of plots) {
      plot.add(health);
      plot.draw(Math.min(samples[0].time, health.time - SHORTEST_PERIOD_MILLISECONDS), health.time);
    }
  };
  const poll = async () => {
    const health = await get('cluster/health', TIMEOUT_MILLISECONDS).catch(error => error);
    if (signal.aborted) return;
    setTimeout(poll, POLL_MILLISECONDS);
    live.classList.toggle('outdated', health instanceof Error);
    if (health instanceof Error) {
      fill(state, badge(`Last updated at ${clock(samples.at(-1).time / 1000)}`, 'bad'));
      redraw(
        status,
        health.status !== 0 &&
          notice('bad', 'The state of the cluster is unknown', h('p', health.message)),
      );
    } else {
      draw(health);
    }
  };
  for (const plot of plots) samples.forEach(sample => plot.add(sample));
  draw(first);
  const stop = () => plots.forEach(plot => plot.chart.destroy());
  if (signal.aborted) stop();
  else setTimeout(poll, POLL_MILLISECONDS);
  signal.addEventListener('abort', stop);
  return [heading('Cluster', { badges: state }), live];
}
