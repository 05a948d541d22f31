// widgets.js: the parts that pages are made of. A `tone` is good, warn, bad or info.
import { fill, h } from './dom.js';
import { number } from './format.js';

const TOAST_MILLISECONDS = 6000;
const ROWS_AT_FIRST = 25;

export function toast(text, tone = 'good') {
  const element = h(`div.toast.${tone}`, text);
  fill(document.getElementById('toasts'), element);
  setTimeout(() => element.remove(), TOAST_MILLISECONDS);
}

// Returns a button whose action may be asynchronous. It ignores clicks until the action is
// complete, and reports a failure in a toast.
export function button(label, action, classes = '', attributes = {}) {
  let isRunning = false;
  const onclick = async () => {
    if (isRunning) return;
    isRunning = true;
    try {
      await action();
    } catch (error) {
      toast(error.message, 'bad');
    }
    isRunning = false;
  };
  return h(`button.${classes}`, { type: 'button', onclick, ...attributes }, label);
}

// Returns a small button for a table row. Screen readers also announce what it applies to.
export const rowButton = (label, subject, action) =>
  button(label, action, 'small', { 'aria-label': `${label} ${subject}` });

export const actions = (...buttons) => h('div.actions', buttons);
export const badge = (text, tone = '') => h(`span.badge.${tone}`, text);
export const muted = (...text) => h('span.muted', text);
export const columns = (...cards) => h('div.columns', cards);
export const empty = (title, ...more) =>
  h(
    'div.empty',
    h('strong', title),
    more.map(x => x && h('p', x)),
  );
export const loading = () =>
  h('div.loading', { role: 'status', 'aria-label': 'Loading' }, h('i'), h('i'), h('i'));

export function failure(error, retry) {
  return h(
    'div.empty.failure',
    { role: 'alert' },
    h('strong', 'This could not be loaded'),
    h('p', error.message),
    button('Try again', retry),
  );
}

// The promises of the parts that a page loads after it has returned. The router takes them.
export const pendingParts = [];

// Returns an element that shows the result of `load()`, and its loading and error states.
export function deferred(load) {
  const element = h('div');
  const run = async () => {
    fill(element, loading());
    try {
      fill(element, await load());
    } catch (error) {
      fill(element, failure(error, run));
    }
  };
  pendingParts.push(run());
  return element;
}

// `back` is [label, href] of the list that the page belongs to.
export function heading(title, { about, back, badges, buttons } = {}) {
  return h(
    'header.heading',
    h(
      'div',
      back && h('a.back', { href: back[1] }, `‹ ${back[0]}`),
      h('div.title', h('h1', { tabindex: -1 }, h('bdi', title)), badges),
      about && h('p.muted', about),
    ),
    buttons && actions(buttons),
  );
}

export function card(title, { about, buttons }, ...content) {
  return h(
    'section.card',
    h(
      'header',
      h('div', h('h2', title), about && h('p.muted', about)),
      buttons && actions(buttons),
    ),
    content,
  );
}

export const notice = (tone, title, ...content) =>
  h(`div.notice.${tone}`, title && h('strong', title), content);

// `rows` are [label, value, optional button]. Rows that are false are skipped.
export function facts(rows) {
  return h(
    'dl.facts',
    rows
      .filter(Boolean)
      .map(([label, value, action]) => h('div', h('dt', label), h('dd', h('span', value), action))),
  );
}

// `fields` are [heading, cell(row), optional class]. On a phone, each row becomes a block in which
// the headings label the cells. A long table shows its remaining rows on request.
export function table(fields, rows, whenEmpty, limit = ROWS_AT_FIRST) {
  if (rows.length === 0) return empty(whenEmpty);
  const shown = fields.filter(Boolean);
  const line = row =>
    h(
      'tr',
      shown.map(([label, cell, type = '']) => h(`td.${type}`, { 'data-label': label }, cell(row))),
    );
  const body = h('tbody', rows.slice(0, limit).map(line));
  const more =
    rows.length > limit &&
    h(
      'div.pager',
      button(`Show all ${number(rows.length)}`, () => {
        fill(body, rows.map(line));
        more.remove();
      }),
    );
  const head = shown.map(([label, , type = '']) => h(`th.${type}`, { scope: 'col' }, label));
  return [h('table', h('thead', h('tr', head)), body), more];
}

export function bar(fraction, tone = '') {
  const filled = h(`i.${tone}`);
  filled.style.width = `${Math.min(fraction, 1) * 100}%`;
  return h('span.bar', { 'aria-hidden': 'true' }, filled);
}

// Shows how much of a limit is used. A null limit means that there is none.
export function usage(used, limit, format = number) {
  if (limit == null) return format(used);
  const fraction = limit > 0 ? used / limit : 1;
  return h(
    'span.usage',
    h('span', format(used), ' ', muted(`of ${format(limit)}`)),
    bar(fraction, fraction >= 0.95 ? 'bad' : fraction >= 0.8 ? 'warn' : ''),
  );
}

// `items` are [label, value].
export const tiles = items =>
  h(
    'dl.tiles',
    items.map(([label, value]) => h('div', h('dt', label), h('dd', value))),
  );

export function copyButton(text, label = 'Copy') {
  const element = button(
    label,
    async () => {
      await navigator.clipboard.writeText(text);
      fill(element, 'Copied');
      setTimeout(() => fill(element, label), 2000);
    },
    'small',
  );
  return element;
}

// Shows a command or a secret.
export const copyable = text => h('div.copyable', h('code', text), copyButton(text));
