// self.js: the pages on which users manage their own account.
import {
  failuresCard,
  foldersCard,
  loginsCard,
  sessionsCard,
  usageTiles,
} from './account_tables.js';
import { get, post, put, session, setSession } from './api.js';
import { appPasswordsCard } from './app_passwords.js';
import { h, sentence } from './dom.js';
import { time } from './format.js';
import { confirm, field, form } from './forms.js';
import { button, card, columns, copyButton, empty, facts, heading, notice } from './widgets.js';

const SERVERS = {
  imap: 'Incoming mail (IMAP)',
  smtp: 'Outgoing mail (SMTP)',
  pop3: 'Incoming mail (POP3)',
};

export async function storagePage() {
  const me = await get('me');
  const isFull = ['storage', 'messages'].some(
    key => me.quota[key].limit != null && me.quota[key].used >= 0.9 * me.quota[key].limit,
  );
  return [
    heading('Storage', { about: me.name }),
    isFull &&
      notice(
        'warn',
        'Your account is almost full',
        h(
          'p',
          'A full account cannot receive mail. Delete large messages in your mail client, and then empty the trash.',
        ),
      ),
    usageTiles(me),
    foldersCard(
      'Storage by folder',
      me.folders.sort((a, b) => b.bytes - a.bytes),
    ),
  ];
}

function passwordForm() {
  const least = session.min_password_length;
  const secret = (name, label, options) =>
    field(name, label, {
      type: 'password',
      required: true,
      autocomplete: 'new-password',
      ...options,
    });
  const longEnough = text => {
    if ([...text].length < least) throw new Error(`Use at least ${least} characters.`);
    return text;
  };
  const same = (text, { password }) => {
    if (text !== password) throw new Error('The two passwords are different.');
  };
  return form({
    content: [
      // Password managers need the name.
      h('input', { hidden: true, autocomplete: 'username', value: session.name }),
      secret('old_password', 'Current password', { autocomplete: 'current-password' }),
      secret('password', 'New password', {
        parse: longEnough,
        hint: least > 1 && `At least ${least} characters.`,
      }),
      secret('repeated', 'Repeat the new password', { parse: same }),
    ],
    submitLabel: 'Change password',
    submit: async values => {
      await put('me/password', values);
      setSession(
        null,
        'Your password was changed. Sign in with the new password, and enter it in your mail clients too.',
      );
    },
  });
}

export async function passwordPage() {
  const me = await get('me');
  const reason = session.app_password
    ? 'You signed in with an application password. Sign in with your main password to make changes here.'
    : 'Another server checks your password, so you cannot change it here. Ask your administrator where to change it.';
  return [
    heading('Passwords'),
    session.can_change_password
      ? card(
          'Change your password',
          { about: 'This signs you out everywhere. Application passwords stay valid.' },
          passwordForm(),
        )
      : notice('info', '', reason),
    appPasswordsCard(me, 'me', !session.app_password),
  ];
}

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

export async function sessionsPage() {
  const me = await get('me');
  return [
    heading('Sessions', {
      about: 'If you do not recognize a login, change your password.',
      buttons: button('Sign out everywhere', signOutEverywhere, 'destructive'),
    }),
    card(
      'This browser',
      { about: 'Sign-ins from other browsers appear as “Console” in the recent logins.' },
      facts([['Signed in until', time(session.expires)]]),
    ),
    sessionsCard(me),
    loginsCard(me),
    failuresCard(me),
  ];
}

export async function clientPage() {
  const { username, servers } = await get('me/settings');
  const serverCard = protocol => {
    const ports = servers.filter(server => server.protocol === protocol);
    return (
      ports.length > 0 &&
      card(
        SERVERS[protocol],
        {},
        facts([
          ['Server', ports[0].host, copyButton(ports[0].host)],
          ...ports.map(({ port, security }, i) => [
            i > 0 ? 'Alternative port' : 'Port',
            `${port} with ${security === 'SSL' ? 'SSL/TLS' : security}`,
          ]),
        ]),
      )
    );
  };
  return [
    heading('Mail client setup', {
      about:
        'Enter these settings in Thunderbird, Outlook, Apple Mail or the mail app of your phone.',
    }),
    card(
      'Login',
      {},
      facts([
        ['User name', username, copyButton(username)],
        [
          'Password',
          h(
            'p',
            'Your password, or an ',
            h('a', { href: '#/me/password' }, 'application password'),
          ),
        ],
      ]),
    ),
    servers.length > 0
      ? columns(Object.keys(SERVERS).map(serverCard))
      : h(
          'section.card',
          empty(
            'This server publishes no settings for mail clients.',
            'Ask your administrator for them.',
          ),
        ),
  ];
}
