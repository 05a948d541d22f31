// search.js: lists that the server searches and pages, so that their size does not matter.
import { get, query, readableDomain } from './api.js';
import { fill, h, icon } from './dom.js';
import { remember } from './router.js';
import { button, empty, failure, loading, pendingParts, table } from './widgets.js';

const PAGE_ROWS = 50;
const ALIAS_SEARCH_MIN = 2; // characters; one would match nearly all aliases
const TYPING_MILLISECONDS = 200;

// Returns { input, results, update } for a search whose state is in `page.parameters` and the URL.
// load(state) resolves to the content of `results`, and update(changes) changes the state.
// Only one load runs at a time, and its result is dropped if the state has changed meanwhile.
export function liveSearch({ parameters, signal }, label, load) {
  const results = h('div', loading());
  let state = parameters;
  let isLoading = false;
  let timer;
  const run = async () => {
    if (isLoading) return;
    const asked = state;
    isLoading = true;
    results.setAttribute('aria-busy', 'true');
    const content = await load(asked).catch(error => failure(error, run));
    isLoading = false;
    if (signal.aborted) return;
    if (asked !== state) await run();
    else fill(results, content).removeAttribute('aria-busy');
  };
  const update = (changes, isNewEntry) => {
    if (signal.aborted) return undefined;
    state = { ...state, ...changes };
    remember(state, isNewEntry);
    return run();
  };
  const oninput = ({ target }) => {
    clearTimeout(timer);
    results.setAttribute('aria-busy', 'true');
    timer = setTimeout(
      () => update({ search: target.value.trim(), after: '' }),
      TYPING_MILLISECONDS,
    );
  };
  pendingParts.push(run());
  const input = h(
    'div.search',
    icon('search'),
    h('input', {
      type: 'search',
      value: state.search,
      placeholder: label,
      'aria-label': label,
      maxlength: 200,
      oninput,
      autocapitalize: 'none',
      spellcheck: 'false',
      autofocus: matchMedia('(hover: hover)').matches,
    }),
  );
  return { input, results, update };
}

// Resolves to a search text with its international domain in the other spelling.
async function respelled(text) {
  const start = text.lastIndexOf('@') + 1;
  const domain = text.slice(start).toLowerCase();
  if (/^[\0-\x7f]*$/.test(domain)) return text.slice(0, start) + (await readableDomain(domain));
  try {
    return text.slice(0, start) + new URL(`http://${domain}`).hostname;
  } catch {
    return text;
  }
}

// Resolves to a page of a list. The server compares names as they are stored, which can be in
// either spelling of an international domain.
async function loadPage(resource, { search = '', after, domain, with_role }) {
  const load = text => {
    const by_alias = resource === 'accounts' && text.length >= ALIAS_SEARCH_MIN;
    const parameters = { search: text, after, domain, with_role, by_alias, limit: PAGE_ROWS };
    return get(resource + query(parameters));
  };
  const found = await load(search);
  if (found[resource].length > 0) return found;
  const other = await respelled(search);
  return other.toLowerCase() === search.toLowerCase() ? found : load(other);
}

// Returns a card with the list at /api/RESOURCE. `fields` are as for table(), and `whenEmpty` has
// the arguments of empty(). control(update) returns a further control for the toolbar.
export function pagedList(page, resource, { label, fields, whenEmpty, control }) {
  const turn = async (after, isNewEntry) => {
    await update({ after }, isNewEntry);
    scrollTo(0, 0);
    results.querySelector('a, button')?.focus({ preventScroll: true });
  };
  const { input, results, update } = liveSearch(page, label, async state => {
    const { search, after } = state;
    const { [resource]: rows, next } = await loadPage(resource, state);
    const pager =
      (after || next) &&
      h(
        'div.pager',
        button('First page', () => turn('', true), '', { disabled: !after }),
        button('Next page', () => turn(next, true), '', { disabled: !next }),
      );
    if (rows.length > 0) return [table(fields, rows, '', PAGE_ROWS), pager];
    return [
      search || after || state.with_role
        ? empty(`No ${resource} match your search.`)
        : empty(...whenEmpty),
      pager,
    ];
  });
  const { domain } = page.parameters;
  const filter =
    domain &&
    button(
      ['Only ', h('bdi.name', domain), ' ×'],
      () => {
        location.hash = location.hash.split('?')[0];
      },
      'chip',
      { 'aria-label': `Only ${domain}: show all domains` },
    );
  return h('section.card', h('div.toolbar', input, control?.(update), filter), results);
}
