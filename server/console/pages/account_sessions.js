// account_sessions.js: the sections with an account's open sessions (account_pages.js).
import { disconnect } from './account_actions.js';
import { sessionsCard } from './account_tables.js';
import { post, session, setSession } from './api.js';
import { sentence } from './dom.js';
import { time } from './format.js';
import { confirm } from './forms.js';
import { button, card, facts } from './widgets.js';
import { serviceName } from './wording.js';

async function signOutEverywhere() {
  if (
    await confirm(
      'Sign out everywhere?',
      sentence`All sessions of ${session.name} end, including this one. Clients that have your password can log in again, so change it if it may have been stolen.`,
      'Sign out everywhere',
      () => post('me/sign-out'),
    )
  )
    setSession(null, 'You were signed out everywhere.');
}

export const thisBrowserCard = () =>
  card(
    'This browser',
    {
      about: `Other browsers appear as “${serviceName('console')}” in the recent logins. If you do not recognize a login, secure your account on the Security page.`,
      buttons: button('Sign out everywhere', signOutEverywhere, 'destructive'),
    },
    facts([['Signed in until', time(session.expires)]]),
  );

export const clientsSection = account =>
  sessionsCard(
    account,
    !account.isOwn && account.mayChange && button('End all sessions', () => disconnect(account)),
  );
