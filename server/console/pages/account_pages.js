// account_pages.js: the pages of an account. Its owner finds them in the menu, and staff as tabs.
//
// A page is a list of sections. A section is a function (account, page) that returns its content or
// false, and may be asynchronous. `account` is the result of GET /me or GET /accounts/NAME, with:
//   base       that path, to which a section appends its own routes
//   isOwn      true on the owner's pages
//   mayChange  true if the user's role may change this account
//   keepDays   the retention period of its Deleted mail folder
import {
  coverage,
  deletionCard,
  foldersSection,
  settingsSection,
  usageSection,
  warningsSection,
} from './account.js';
import { mayChange } from './account_actions.js';
import { clientsSection, thisBrowserCard } from './account_sessions.js';
import { failuresCard, loginsCard, otherCards, trafficCard } from './account_tables.js';
import { accountBadges } from './accounts.js';
import { accountLink, get, may, path } from './api.js';
import { appPasswordsSection } from './app_passwords.js';
import { auditSection, recentResetSection, resetsSection } from './audit.js';
import { clientSetupSection } from './client_setup.js';
import { h } from './dom.js';
import { forwardingNotice, forwardingSection } from './forwarding.js';
import { passwordSection } from './password.js';
import { providerLinkSection } from './provider_link.js';
import { sendingSection } from './sending.js';
import { secondFactorSection } from './second_factor.js';
import { pauseNotice, reviewSection, secureSection } from './security.js';
import { traceSection } from './trace.js';
import { vacationSection } from './vacation.js';
import { heading } from './widgets.js';

const forStaff = section => (account, page) => !account.isOwn && section(account, page);
const forOwner = section => (account, page) => account.isOwn && section(account, page);

// `staff` is the permission that staff need, without which only the owner has the page.
const PAGES = [
  {
    suffix: '',
    ownSuffix: '/storage',
    label: 'Overview',
    icon: 'folder',
    staff: 'accounts',
    sections: [
      warningsSection,
      forOwner(recentResetSection),
      forOwner(pauseNotice),
      forwardingNotice,
      usageSection,
      forStaff(settingsSection),
      sendingSection,
      foldersSection,
      forStaff(otherCards),
      forStaff(secureSection),
      forStaff(deletionCard),
      forStaff(coverage),
    ],
  },
  {
    suffix: '/mail',
    label: 'Where is my mail?',
    icon: 'search',
    staff: 'help',
    sections: [forwardingNotice, traceSection],
  },
  {
    suffix: '/forwarding',
    label: 'Forwarding',
    icon: 'forward',
    staff: 'accounts',
    sections: [pauseNotice, forwardingSection],
  },
  {
    suffix: '/vacation',
    label: 'Vacation reply',
    icon: 'reply',
    staff: 'help',
    sections: [pauseNotice, vacationSection],
  },
  {
    suffix: '/password',
    label: 'Passwords',
    icon: 'key',
    staff: 'accounts',
    sections: [
      // In the order in which a user sets them up.
      passwordSection,
      providerLinkSection,
      secondFactorSection,
      appPasswordsSection,
      resetsSection,
    ],
  },
  {
    suffix: '/sessions',
    label: 'Sessions',
    icon: 'clock',
    staff: 'accounts',
    sections: [
      forOwner(thisBrowserCard),
      clientsSection,
      loginsCard,
      failuresCard,
      forStaff(trafficCard),
      forStaff(coverage),
    ],
  },
  {
    suffix: '/security',
    label: 'Security',
    icon: 'shield',
    staff: 'help',
    sections: [secureSection, reviewSection],
  },
  {
    suffix: '/audit',
    label: 'Audit log',
    ownLabel: 'Account changes',
    icon: 'list',
    staff: 'help',
    sections: [auditSection],
  },
  { suffix: '/client', label: 'Mail client setup', icon: 'mail', sections: [clientSetupSection] },
];

const OWN_PAGES = PAGES.map(entry => ({ ...entry, label: entry.ownLabel ?? entry.label }));

const tabs = () => PAGES.filter(({ staff }) => staff && may(staff));

async function loadAccount(name, isOwn) {
  const base = isOwn ? 'me' : path`accounts/${name}`;
  const [account, keep] = await Promise.all([get(base), get(`${base}/keep-deleted`)]);
  return { ...account, base, isOwn, mayChange: isOwn || mayChange(account), keepDays: keep.days };
}

const ownPath = entry => `/me${entry.ownSuffix ?? entry.suffix}`;

const tabBar = (entries, current, hrefOf) =>
  h(
    'nav.tabs',
    { 'aria-label': 'Account' },
    entries.map(tab =>
      h('a', { href: hrefOf(tab), 'aria-current': tab === current && 'page' }, tab.label),
    ),
  );

const staffHeading = (account, current) => [
  heading(account.name, { back: ['Accounts', '#/accounts'], badges: accountBadges(account) }),
  tabBar(tabs(), current, tab => accountLink(account.name, tab.suffix)),
];

// The menu of staff has only one entry for their own account.
const ownHeading = ({ name }, current) =>
  may('accounts')
    ? [
        heading('My account', { about: name }),
        tabBar(OWN_PAGES, current, tab => `#${ownPath(tab)}`),
      ]
    : heading(current.label, { about: name });

const pageOf = (entry, isOwn) => async page => {
  const account = await loadAccount(page.name, isOwn);
  return [
    isOwn ? ownHeading(account, entry) : staffHeading(account, entry),
    await Promise.all(entry.sections.map(section => section(account, page))),
  ];
};

// These two return rows for the router and the menu.
export const staffAccountPages = () =>
  tabs().map(entry => [`/accounts/*${entry.suffix}`, pageOf(entry, false)]);

export const ownAccountPages = () =>
  OWN_PAGES.map(entry => [ownPath(entry), pageOf(entry, true), entry.label, entry.icon]);
