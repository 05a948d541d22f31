// format.js: formats numbers, sizes and times, and parses what users type.

const SIZE_UNITS = ['B', 'KB', 'MB', 'GB', 'TB'];
const CLOCK = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DATE = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium' });
const DAY_SECONDS = 86400;

export const now = () => Date.now() / 1000;
export const number = n => n.toLocaleString('en-US');
export const counted = (n, one, many = `${one}s`) => `${number(n)} ${n === 1 ? one : many}`;
/** Leaves a name with a dot as it is, such as the option `sieve.enabled`. */
export const capitalized = text =>
  /^[\w-]+\.\w/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);
export const domainOf = name => (name.includes('@') ? name.slice(name.lastIndexOf('@') + 1) : '');

// Quotas use powers of 1024, and disks use powers of 1000, as in the command-line tools.
export function size(bytes, base = 1024) {
  let unit = 0;
  for (; bytes >= base && unit < SIZE_UNITS.length - 1; unit++) bytes /= base;
  return `${Number(bytes.toFixed(bytes < 10 ? 1 : 0))} ${SIZE_UNITS[unit]}`;
}

// Formats a limit for an input field without rounding, so that saving a form does not change it.
export function exactSize(bytes) {
  if (bytes == null) return '';
  let unit = 0;
  for (; bytes > 0 && bytes % 1024 === 0 && unit < SIZE_UNITS.length - 1; unit++) bytes /= 1024;
  return `${bytes} ${SIZE_UNITS[unit]}`;
}

// Returns the bytes in a size such as "500M" or "1.5 GB", or null for an empty text.
export function parseSize(text) {
  if (text === '') return null;
  const [, amount, unit] =
    /^(\d+(?:\.\d+|,\d\d?)?) *(?:([KMGT])(?:i?B)?|B|bytes?)$/i.exec(text) ?? [];
  const bytes = Math.ceil(
    amount?.replace(',', '.') * 1024 ** ' KMGT'.indexOf(unit?.toUpperCase() ?? ' '),
  );
  if (!Number.isSafeInteger(bytes))
    throw new Error('Enter a size with a unit, such as 500 MB or 2 GB.');
  return bytes;
}

// Returns the whole number in a text, or null for an empty text.
export function parseCount(text) {
  if (text === '') return null;
  if (!/^(\d{1,15}|\d{1,3}(,\d{3}){1,4})$/.test(text))
    throw new Error('Enter a whole number, such as 25.');
  return Number(text.replaceAll(',', ''));
}

export const parseList = text => text.split(/[\s,;]+/).filter(Boolean);

export const date = seconds => DATE.format(seconds * 1000);
export const clock = seconds => CLOCK.format(seconds * 1000);

// Formats a Unix time in the browser's time zone. 0 and null mean never.
export function time(seconds) {
  if (!seconds) return 'Never';
  const day = date(seconds);
  const name = { [date(now())]: 'Today', [date(now() - DAY_SECONDS)]: 'Yesterday' }[day];
  return `${name ?? day}, ${clock(seconds)}`;
}
