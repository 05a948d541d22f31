// client_setup.js: the settings that users enter in their mail clients (account_pages.js).
import { get } from './api.js';
import { appleProfileCard } from './apple_profile.js';
import { helpDesk } from './brand.js';
import { h } from './dom.js';
import { card, columns, copyButton, empty, facts } from './widgets.js';

const SERVERS = {
  imap: 'Incoming mail (IMAP)',
  smtp: 'Outgoing mail (SMTP)',
  pop3: 'Incoming mail (POP3)',
};

export async function clientSetupSection(account) {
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
    servers.some(server => server.protocol === 'imap') && appleProfileCard(account),
    h(
      'p',
      'In Thunderbird, Outlook and other mail clients, begin with your address and password. If the client asks for more, enter these settings.',
    ),
    card(
      'Login',
      {},
      facts([
        ['User name', username, copyButton(username)],
        [
          'Password',
          h(
            'p',
            account.second_factor ? 'An ' : 'Your password, or an ',
            h('a', { href: '#/me/password' }, 'application password'),
          ),
        ],
      ]),
    ),
    servers.length > 0
      ? columns(Object.keys(SERVERS).map(serverCard))
      : h(
          'section.card',
          empty('This server publishes no settings for mail clients.', [
            'Ask ',
            helpDesk(),
            ' for them.',
          ]),
        ),
  ];
}
