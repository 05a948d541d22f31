// dom.js: builds elements. All pages create their content here, and strings only ever become text
// nodes or attribute values, so no name or subject can turn into markup.

// Control characters, and the characters that change the direction of the text that follows.
const INVISIBLE = /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

// Returns the text with such characters written as escapes, as `tidemark trace` prints them.
export function visible(text) {
  return String(text).replace(
    INVISIBLE,
    c => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

// Replaces the children of an element. Arrays are flattened. Empty children (false, null,
// undefined and '') are skipped, so that `condition && child` works.
export function fill(element, ...children) {
  element.replaceChildren();
  for (const child of children.flat(Infinity)) {
    if (child || child === 0) element.append(child instanceof Node ? child : visible(child));
  }
  return element;
}

// Creates an element: h('a.button.primary', { href }, 'Text'). The attributes are optional.
// Functions become event listeners, and false, null and undefined omit the attribute.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = document.createElement(tag);
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  element.classList.add(...classes.filter(Boolean));
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(key.replace(/^on/, ''), value);
    else if (value === true) element.setAttribute(key, '');
    else if (value !== false && value != null) element.setAttribute(key, value);
  }
  return fill(element, children);
}

// A template tag for sentences with names in them. Each name is emphasized and isolated, so that a
// right-to-left name does not reorder the words around it. An array becomes a list of names.
export function sentence(parts, ...names) {
  const list = value => joined([value].flat().map(name => h('bdi.name', name)), ', ');
  return parts.map((part, i) => [part, i < names.length && list(names[i])]);
}

const LONG_IPV6 = /([\da-f]{1,4}::?){5}/i;

// Returns a sentence from the server, in which no mail address breaks at a hyphen, and an IPv6
// address fits on a phone's line.
export const keepAddresses = text =>
  text.split(/(\s+)/).map(word => {
    if (word.includes('@')) return h('span.address', word);
    return LONG_IPV6.test(word) ? h('span.address.ip', word) : word;
  });

// Returns the items with a separator between them, without the empty ones.
export function joined(items, separator) {
  return items.filter(Boolean).map((item, i) => [i > 0 && separator, item]);
}

const ICONS = {
  cluster: 'M4 4h16v6H4zM4 14h16v6H4zM8 7h.01M8 17h.01',
  account: 'M16 8a4 4 0 1 1-8 0 4 4 0 0 1 8 0M4 21c0-8 16-8 16 0',
  search: 'M18 11a7 7 0 1 1-14 0 7 7 0 0 1 14 0M16 16l5 5',
  alias: 'M3 12h6l5-6h7M9 12l5 6h7M18 3l3 3-3 3M18 15l3 3-3 3',
  domain: 'M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0M3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18',
  key: 'M11 16a4 4 0 1 1-8 0 4 4 0 0 1 8 0M10 13L20 3M17 6l3 3',
  shield: 'M12 3l8 3v6c0 5-4 8-8 9-4-1-8-4-8-9V6z',
  list: 'M9 6h12M9 12h12M9 18h12M4 6h.01M4 12h.01M4 18h.01',
  folder: 'M3 5h6l2 3h10v11H3z',
  clock: 'M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0M12 7v5l3 2',
  reply: 'M9 6l-6 5 6 5M3 11h11q7 0 7 8',
  forward: 'M15 6l6 5-6 5M21 11H10q-7 0-7 8',
  home: 'M4 11l8-7 8 7v9H4zM10 20v-6h4v6',
  help: 'M21 12a9 9 0 1 1-18 0 9 9 0 0 1 18 0M9.5 9.5a2.5 2.5 0 1 1 3.5 2.3q-1 .5-1 1.7M12 17h.01',
  mail: 'M3 5h18v14H3zM3 7l9 6 9-6',
};

export function icon(name) {
  const svg = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
  svg.setAttribute('viewBox', '0 0 24 24');
  svg.setAttribute('aria-hidden', 'true');
  svg.classList.add('icon');
  svg
    .appendChild(document.createElementNS(svg.namespaceURI, 'path'))
    .setAttribute('d', ICONS[name]);
  return svg;
}
