// brand.js: the name, logo, color and help link that the operator has set (the options `brand`).
import { h } from './dom.js';

const TIMEOUT_MILLISECONDS = 10000;
const CONTRAST_MIN = 4.5; // WCAG AA
const TINT = 0.12; // the share of the accent behind the menu's current entry, as in console.css
const WORDMARK_RATIO = 2.5; // a logo that is this wide is taken to contain the name
const DARK = matchMedia('(prefers-color-scheme: dark)');
const root = document.documentElement;

// The contents of brand.json, in which each value may be null.
export let brand = {};
let isWordmark = false;

const name = () => brand.name ?? 'Tidemark';
const logo = () => brand.logo ?? (brand.name ? null : 'icon.svg');

export const setTitle = page => (document.title = `${page} – ${name()}`);

export const brandHeader = more =>
  h(
    'div.brand',
    h(
      'div',
      logo() && h('img', { src: logo(), alt: isWordmark ? name() : '' }),
      !isWordmark && h('bdi', name()),
    ),
    more,
  );

// Returns a link to the operator's help, or null if there is none.
export const helpLink = (...content) =>
  brand.help_url
    ? h('a', { href: brand.help_url, target: '_blank', rel: 'noreferrer' }, content)
    : null;

// Returns whom users should ask, as a part of a sentence.
export function helpDesk() {
  const who = h('bdi', brand.name ?? 'your administrator');
  return helpLink(who) ?? who;
}

// ---- the color, as [red, green, blue] ----

function parseColor(text) {
  const digits = text.trim().slice(1);
  const full = digits.length === 3 ? digits.replace(/./g, '$&$&') : digits;
  return full.match(/../g).map(pair => parseInt(pair, 16));
}

const mix = (from, to, share) => from.map((part, i) => Math.round(part + (to[i] - part) * share));

function luminance(color) {
  const [red, green, blue] = color.map(part =>
    part <= 10 ? part / 255 / 12.92 : ((part / 255 + 0.055) / 1.055) ** 2.4,
  );
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

function contrast(...colors) {
  const levels = colors.map(color => luminance(color) + 0.05);
  return Math.max(...levels) / Math.min(...levels);
}

// Moves the color toward black, or toward white in the dark theme, until it is readable both as
// text and behind the text of a button.
function applyColor() {
  const themed = key => parseColor(getComputedStyle(root).getPropertyValue(key));
  const others = ['--surface', '--page', '--sunken', '--on-accent'].map(themed);
  const isReadable = color =>
    [...others, mix(others[0], color, TINT)].every(other => contrast(color, other) >= CONTRAST_MIN);
  const end = parseColor(DARK.matches ? '#fff' : '#000');
  const shades = Array.from({ length: 51 }, (_, i) => mix(parseColor(brand.color), end, i / 50));
  root.style.setProperty('--accent', `rgb(${shades.find(isReadable)})`);
}

// Never fails, because the console also works without a brand.
export async function loadBrand() {
  brand = await fetch('brand.json', { signal: AbortSignal.timeout(TIMEOUT_MILLISECONDS) })
    .then(response => response.json())
    .catch(() => ({}));
  document.title = name();
  if (logo()) document.querySelector('link[rel=icon]').href = logo();
  if (brand.logo) {
    const image = h('img', { src: brand.logo });
    await new Promise(resolve => {
      image.onload = image.onerror = resolve;
    });
    isWordmark = image.naturalWidth / image.naturalHeight >= WORDMARK_RATIO;
  }
  if (!brand.color) return;
  applyColor();
  DARK.addEventListener('change', applyColor);
}
