// router.js: shows the page that the URL's fragment names, such as #/accounts/joe/mail?search=x.
// The URL has all of a page's state, so Reload and Back return to the same view.
//
// A page is an async function that returns its content. It gets { name, parameters, signal }:
// the name in its path, its query parameters, and a signal that aborts when the page is replaced.
import { query } from './api.js';
import { setTitle } from './brand.js';
import { fill, h } from './dom.js';
import { empty, failure, heading, loading, pendingParts, toast } from './widgets.js';

let mounted = null; // { element, pages }
let lastPressedLabel = null;
let buttonToPress = null; // its label
let controller = new AbortController();

export const currentPath = () => location.hash.slice(1).split('?')[0];

// Records the state of the current page in the URL, without loading the page again.
export function remember(parameters, isNewEntry = false) {
  history[isNewEntry ? 'pushState' : 'replaceState'](
    null,
    '',
    `#${currentPath()}${query(parameters)}`,
  );
}

function notFound() {
  return [
    heading('Page not found'),
    h(
      'section.card',
      empty(
        'This page does not exist, or your role has no access to it.',
        h('a', { href: '#/' }, 'Go to the start page'),
      ),
    ),
  ];
}

// Returns the page of the current URL and the encoded name in its path, or an empty list.
export function findPage() {
  for (const [pattern, page] of mounted.pages) {
    const match = new RegExp(`^${pattern.replace('*', '([^/]+)')}$`).exec(currentPath());
    if (match) return [page, match[1] ?? ''];
  }
  return [];
}

async function load(signal) {
  const [page, name] = findPage();
  const parameters = Object.fromEntries(new URLSearchParams(location.hash.replace(/^[^?]*/, '')));
  try {
    return page ? await page({ name: decodeURIComponent(name), parameters, signal }) : notFound();
  } catch (error) {
    if (error instanceof URIError) return notFound();
    const title = { 403: 'No access', 404: 'Not found' }[error.status] ?? 'Error';
    return [heading(title), h('section.card', failure(error, show))];
  }
}

// Identifies a control across two renderings of a page.
const labelOf = control => control.getAttribute('aria-label') ?? control.textContent;

async function render(isRefresh) {
  controller.abort();
  controller = new AbortController();
  if (!mounted) return;
  const { signal } = controller;
  const { element } = mounted;
  const focused =
    isRefresh && element.contains(document.activeElement) && labelOf(document.activeElement);
  if (!isRefresh) fill(element, loading());
  element.classList.toggle('stale', isRefresh);
  const content = await load(signal);
  const parts = pendingParts.splice(0);
  if (isRefresh) await Promise.all(parts); // a page that is shorter meanwhile would scroll
  if (signal.aborted) return;
  fill(element, content).classList.remove('stale');
  const title = element.querySelector('h1');
  setTitle(title.textContent);
  const buttonWith = label =>
    [...element.querySelectorAll('button')].find(each => labelOf(each) === label);
  const target = isRefresh ? buttonWith(focused) : element.querySelector('[autofocus]');
  (target ?? title).focus({ preventScroll: true });
  if (!isRefresh) scrollTo(0, 0);
  buttonWith(buttonToPress)?.click();
  buttonToPress = null;
}

// Returns the label of the page's button that was pressed last. Safari does not focus buttons.
export const lastPressed = () => lastPressedLabel;

// Presses that button again when the next page has loaded.
export function pressAfterLoad(label) {
  buttonToPress = label;
}

addEventListener(
  'click',
  ({ target }) => {
    const pressed = target.closest?.('main button');
    if (pressed) lastPressedLabel = labelOf(pressed);
  },
  { capture: true },
);

// Shows the page of the current URL.
export const show = () => render(false);

// Loads the current page again, and keeps the scroll position and the focus.
export const refresh = () => render(true);

// Waits for a dialog. If the user completed it, reports the success and refreshes the page.
export async function changed(dialog, message) {
  if (!(await dialog)) return;
  toast(message);
  await refresh();
}

// `pages` are [pattern, page], where "*" stands for a name. A null element stops the current page.
export function mount(element, pages) {
  mounted = element && { element, pages };
  controller.abort();
}
