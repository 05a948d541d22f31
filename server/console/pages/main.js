// main.js: starts the console, and draws the frame around the pages: the menu of the user's role,
// and the notice that the node does not respond.
import { ownAccountPages, staffAccountPages } from './account_pages.js';
import { accountsPage, mailSearchPage } from './accounts.js';
import { aliasesPage } from './aliases.js';
import {
  ROLES,
  domainLink,
  events,
  get,
  isCustomer,
  may,
  post,
  remove,
  session,
  setSession,
} from './api.js';
import { auditPage } from './audit.js';
import { brandHeader, helpLink, loadBrand, setTitle } from './brand.js';
import { clusterPage, otherConsoles } from './cluster.js';
import { fill, h, icon, joined } from './dom.js';
import { domainPage } from './domain.js';
import { domainsPage } from './domains.js';
import { clock, now } from './format.js';
import { loginPage, signInByProvider } from './login.js';
import { finishFlow, takeResponse } from './provider.js';
import { currentPath, findPage, mount, refresh, show } from './router.js';
import { enrollmentPage } from './second_factor.js';
import { tokensPage } from './tokens.js';
import { button, failure, muted, notice } from './widgets.js';

const PROBE_MILLISECONDS = 2000;
const OWN_START = '/me/storage';
const app = document.getElementById('app');
const offline = h('div.offline', { role: 'alert' });

// Returns [pattern, page, label, icon, href] of the pages that the user may open. Only those with a
// label are in the menu.
function adminPages() {
  const { domain } = session;
  return [
    may('cluster') && ['/cluster', clusterPage, 'Cluster', 'cluster'],
    ['/accounts', accountsPage, 'Accounts', 'account'],
    ...staffAccountPages(),
    may('help') && ['/mail', mailSearchPage, 'Where is my mail?', 'search'],
    ['/aliases', aliasesPage, 'Aliases', 'alias'],
    ['/domains', domainsPage, !domain && 'Domains', 'domain'],
    ['/domains/*', domainPage, domain && 'Domain', 'domain', domain && domainLink(domain)],
    may('operate') && ['/tokens', tokensPage, 'API tokens', 'key'],
    may('manage') && ['/audit', auditPage, 'Audit log', 'list'],
  ].filter(Boolean);
}

const ownPages = () =>
  session.must_enroll
    ? [['/me/password', enrollmentPage, 'Second factor', 'key']]
    : ownAccountPages();

const menuLinks = pages =>
  pages
    .filter(([, , label]) => label)
    .map(([pattern, , label, symbol, href]) =>
      h('a', { href: href || `#${pattern}` }, icon(symbol), label),
    );

async function signOut() {
  await remove('session');
  history.replaceState(null, '', '#/');
  setSession(null);
}

function showFrame() {
  const admin = may('accounts') && !session.must_enroll ? adminPages() : [];
  const own = session.account ? ownPages() : [];
  const page = h('div.page');
  const main = h('main', { tabindex: -1 }, offline, page);
  const toggle = button(
    'Menu',
    () => toggle.setAttribute('aria-expanded', toggle.getAttribute('aria-expanded') !== 'true'),
    '',
    { 'aria-expanded': 'false' },
  );
  const onclick = ({ target }) => target.closest('a')?.href === location.href && navigate();
  fill(
    app,
    button('Skip to content', () => main.focus(), 'skip'),
    h(
      'div.frame',
      h(
        'aside.sidebar',
        brandHeader(toggle),
        h(
          'nav.menu',
          { 'aria-label': 'Main', onclick },
          menuLinks(admin),
          admin.length > 0 && own.length > 0
            ? h('a', { href: `#${OWN_START}` }, icon('home'), 'My account')
            : menuLinks(own),
          helpLink(icon('help'), 'Help'),
        ),
        h(
          'div.identity',
          h('bdi.name', session.name),
          muted(ROLES[session.role]),
          button('Sign out', signOut, 'small'),
        ),
      ),
      main,
    ),
  );
  mount(page, [...admin, ...own]);
  // The URL may be from the previous user's session.
  if (findPage().length === 0) history.replaceState(null, '', '#/');
  navigate();
}

// Signs in with the token in a link that ops/run or ops/cluster has printed. The token is removed
// from the URL first, so that it does not stay in the browser's history.
async function signInWithLink() {
  const token = new URLSearchParams(location.hash.slice(1)).get('token');
  history.replaceState(null, '', '#/');
  try {
    setSession(await post('session', { token }));
  } catch (error) {
    setSession(null, `The link did not sign you in. ${error.message}`);
  }
}

function navigate() {
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
  if (location.hash.startsWith('#token=')) return signInWithLink();
  if (!session) return undefined;
  const links = [...app.querySelectorAll('nav.menu a[href^="#"]')];
  if (['', '/'].includes(currentPath())) history.replaceState(null, '', links[0].hash);
  let here = currentPath().replace(/^\/accounts\/.+\/mail$/, '/mail');
  if (here.startsWith('/me/') && !links.some(link => link.hash === `#${here}`)) here = OWN_START;
  for (const link of links) {
    if (`#${here}/`.startsWith(`${link.hash}/`)) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  app.querySelector('.brand button').setAttribute('aria-expanded', 'false');
  return show();
}

function onSession({ detail: reason }) {
  if (session) return showFrame();
  mount(null);
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
  setTitle('Sign in');
  return fill(app, loginPage(reason)).querySelector('input').focus();
}

const plainOfflineNotice = () =>
  notice(
    'bad',
    `No connection since ${clock(now())}`,
    h('p', 'This page is out of date, and reconnects by itself.'),
  );

function offlineNotice() {
  const others = otherConsoles().map(node =>
    h('a', { href: new URL(location.hash, node.console) }, `node ${node.id}`),
  );
  return notice(
    'bad',
    `No response from node ${session.node}, which serves this page, since ${clock(now())}`,
    h(
      'p',
      'The node is down, or your connection is interrupted. This page is out of date, and reconnects by itself. ',
      others.length > 0
        ? ['Continue on ', joined(others, ' or '), '.']
        : 'In a cluster, you can open the console of another node.',
    ),
  );
}

// Shows a notice from the first request without a response until the node responds again.
async function onReachable({ detail: isReachable }) {
  if (isReachable || !session || offline.hasChildNodes()) return;
  fill(offline, isCustomer() ? plainOfflineNotice() : offlineNotice());
  while (
    await get('session', PROBE_MILLISECONDS).then(
      () => false,
      error => error.status === 0,
    )
  ) {
    await new Promise(resolve => {
      setTimeout(resolve, PROBE_MILLISECONDS);
    });
  }
  fill(offline);
  if (app.querySelector('.failure')) refresh();
}

// All tabs share one session, so the user may have signed in or out in another tab.
async function onFocus() {
  const before = session;
  const current = await get('session').catch(() => before);
  if (session === before && (current?.name !== session?.name || current?.role !== session?.role))
    setSession(current);
}

async function start() {
  if (location.hash.startsWith('#token=')) return signInWithLink();
  const response = takeResponse();
  if (response?.route === 'session/provider') return signInByProvider(response);
  try {
    const current = await get('session');
    if (response?.route) await finishFlow(response);
    return setSession(current);
  } catch (error) {
    if (error.status !== 401) return fill(app, h('main', failure(error, start)));
    return setSession(null, response ? 'This sign-in is no longer valid. Start again.' : '');
  }
}

await loadBrand();
events.addEventListener('session', onSession);
events.addEventListener('reachable', onReachable);
addEventListener('hashchange', navigate);
addEventListener('focus', onFocus);
start();
