// account_tables.js: the tables about an account, as `tidemark account show` prints them. Each
// function takes the result of GET /accounts/NAME or GET /me.
import { isCustomer } from './api.js';
import { h, joined, keepAddresses } from './dom.js';
import { capitalized, counted, number, size, time } from './format.js';
import { badge, bar, card, muted, table, tiles, usage } from './widgets.js';
import { programName, reportText, serviceName } from './wording.js';

const ROWS_AT_FIRST = 8;
const LOGIN_FAILURES = {
  password: 'Wrong password',
  'no-account': 'No such account',
  'revoked-app-password': 'A revoked application password',
  'needs-app-password': 'An application password is needed because of the second factor',
  'needs-main-password': 'An application password cannot open the console',
  code: 'The password was right, but the second factor was not',
  'refused-elsewhere': 'Rejected by the external authentication server',
  'other-server': 'The external authentication server did not respond',
  blocked: 'The account is blocked',
  network: 'Login from this network is not allowed',
  scope: 'Outside the scope of the account or application password',
  'scram-no-verifier':
    'The client chose SCRAM, which cannot verify an imported hash or an external password',
  'scram-app-password':
    'The client chose SCRAM, which cannot verify an application password, or the password is wrong',
  expired: 'The password has expired',
  token: 'Invalid token',
  provider: 'The sign-in through the identity provider was refused',
  tls: 'The client did not use encryption',
  'too-many': 'Too many concurrent login attempts',
  sessions: 'Too many sessions',
  unavailable: 'The account could not be read',
  'not-allowed': 'Not authorized to log in as another user',
  mechanism: 'Unsupported login method',
  malformed: 'The client sent an invalid request',
  cancelled: 'Canceled by the client',
};
// These replace the texts above for customers.
const PLAIN_FAILURES = {
  'needs-main-password': 'An application password cannot open this website',
  'refused-elsewhere': 'The password was not accepted',
  'other-server': 'The password could not be checked at that time',
  scope: 'The account or application password is not allowed for this use',
  'scram-no-verifier': 'The mail client must use the login method “Normal password”',
  'scram-app-password':
    'Wrong password, or the mail client must use the login method “Normal password”',
  token: 'Single sign-on failed',
  unavailable: 'The account was temporarily unavailable',
};
const DELIVERIES = {
  error: 'Error in a filter',
  refused: 'Message rejected',
  discarded: 'Discarded a message from',
  redirected: 'Redirected (no local copy) to',
  sent: 'Sent to',
  forwarded: 'Forwarded to',
  'not-forwarded': 'Forwarding failed',
  filed: 'Filed into',
  'not-sent': 'Could not send to',
  deferred: 'Message deferred',
  'not-stored': 'Message not stored',
  repeated: 'Retry of a delivered message ignored, from',
  'recipient-unknown': 'Rejected, no account for',
  'recipient-deferred': 'Deferred, lookup failed for',
  submitted: 'Sent by JMAP to',
  'submission-failed': 'JMAP could not send to',
};
const PLAIN_DELIVERIES = { submitted: 'Sent to', 'submission-failed': 'Could not send to' };
const CHANGES = {
  removed: 'Moved or deleted',
  expunged: 'Deleted',
  'folder-deleted': 'Folder deleted',
  'folder-renamed': 'Folder renamed',
};
const HIDDEN_SHARES = {
  'lookup-missing': 'not visible: the lookup right (l) is missing',
  paused: 'not visible: paused until it is confirmed',
  'earlier-account': 'not visible: shared with a deleted account of the same name',
  'no-account': 'no such account',
  'sharing-off': 'not visible: sharing is disabled',
  'parent-hidden': 'the parent folder is hidden',
  'not-subscribed': 'the guest is not subscribed',
};

const service = item => serviceName(item.service);
const client = item => [
  service(item),
  item.program && muted(' ', h('bdi', programName(item.program))),
];
const latest = item => [
  time(item.last),
  item.times > 1 && muted(` (${number(item.times)} times)`),
];
const hidden = share => share.why && `, ${HIDDEN_SHARES[share.why] ?? share.why}`;

// Returns a card with a table, or false if there are no rows.
const section = (title, rows, fields, options = {}) =>
  rows.length > 0 && card(title, options, table(fields, rows, '', ROWS_AT_FIRST));

export const usageTiles = ({ quota }, ...more) =>
  tiles([
    ['Storage', usage(quota.storage.used, quota.storage.limit, size)],
    ['Messages', usage(quota.messages.used, quota.messages.limit)],
    ['Folders', usage(quota.mailboxes.used, quota.mailboxes.limit)],
    ...more,
  ]);

export function foldersCard(title, folders) {
  const largest = Math.max(1, ...folders.map(folder => folder.bytes));
  const use = folder =>
    folder.deleted_mail ? 'Not counted as storage' : folder.special_use?.replaceAll('\\', '');
  const name = folder => [
    h('bdi', folder.name),
    use(folder) && use(folder) !== folder.name && badge(use(folder)),
    folder.subscribed === false && folder.name !== 'INBOX' && badge('Not subscribed', 'warn'),
  ];
  const guests = folder =>
    joined(
      folder.shared_with.map(share => [
        h('bdi', share.who),
        muted(` (${share.rights}`, hidden(share), ')'),
      ]),
      ', ',
    );
  return card(
    title,
    {},
    table(
      [
        ['Folder', name],
        folders.some(folder => folder.shared_with?.length) && ['Shared with', guests, 'wide'],
        ['Messages', folder => number(folder.messages), 'number'],
        ['Unread', folder => number(folder.unread), 'number'],
        ['Size', folder => [size(folder.bytes), bar(folder.bytes / largest)], 'number'],
      ],
      folders,
      'There are no folders.',
    ),
  );
}

export const sessionsCard = ({ sessions, more_sessions: more, isOwn }, buttons) =>
  card(
    'Connected mail clients',
    {
      buttons,
      about: more > 0 && `${counted(more, 'more session is', 'more sessions are')} not listed.`,
    },
    table(
      [
        ['Client', client],
        ['IP address', each => each.address, 'ip'],
        ['Since', each => time(each.since)],
        !isOwn && !isCustomer() && ['Node', each => each.node, 'number'],
      ],
      sessions,
      'No mail client is connected.',
      ROWS_AT_FIRST,
    ),
  );

export const loginsCard = ({ logins }) =>
  card(
    'Recent logins',
    {},
    table(
      [
        ['Client', client],
        ['IP address', each => each.address, 'ip'],
        ['Last login', latest, 'wide'],
      ],
      logins,
      'No recent logins are recorded.',
      ROWS_AT_FIRST,
    ),
  );

export const failuresCard = ({ failures, name, isOwn }) =>
  section('Failed logins', failures, [
    [
      'Reason',
      each =>
        joined(
          [
            (isCustomer() && PLAIN_FAILURES[each.what]) || (LOGIN_FAILURES[each.what] ?? each.what),
            (each.tried !== name && each.tried) || (!isOwn && each.detail),
          ],
          ': ',
        ),
    ],
    ['Client', client],
    ['IP address', each => each.address, 'ip'],
    ['Last attempt', latest, 'wide'],
  ]);

export const deliveriesCard = (title, rows, about) =>
  section(
    title,
    rows,
    [
      [
        'Result',
        each =>
          (isCustomer() && PLAIN_DELIVERIES[each.what]) || (DELIVERIES[each.what] ?? each.what),
      ],
      ['Detail', each => keepAddresses(each.tried || reportText(each.detail ?? '')), 'wide'],
      ['Last', latest, 'wide'],
    ],
    { about },
  );

export const otherCards = account => [
  deliveriesCard('Recent deliveries and filter actions', account.filters),
  section('Recent changes', account.changes, [
    [
      'Change',
      each => [
        CHANGES[each.what] ?? capitalized(each.what),
        each.messages > 0 && muted(` ${counted(each.messages, 'message')}`),
      ],
    ],
    ['Folder', each => each.detail],
    [
      'By',
      each =>
        (each.program && reportText(programName(each.program))) ||
        (each.service === 'rule' ? 'The folder’s retention rule' : service(each) || 'Not recorded'),
    ],
    ['IP address', each => each.address, 'ip'],
    ['Last', each => time(each.last)],
  ]),
  section('Shared by other users', account.shared_by_others, [
    ['Folder', each => each.folder],
    ['Owner', each => each.owner],
    ['Rights', each => [each.rights, hidden(each)]],
  ]),
  section('Filters', account.scripts, [
    ['Script', each => [h('bdi', each.name), each.active && badge('Active', 'good')]],
    ['Size', each => size(each.bytes), 'number'],
  ]),
];

export const trafficCard = account =>
  section('Client activity today', account.today, [
    [
      'Service',
      each => [
        h('span', service(each)),
        each.slowed > 0 && badge(`Throttled ${counted(each.slowed, 'time')}`, 'warn'),
      ],
    ],
    !isCustomer() && ['Node', each => each.node, 'number'],
    [
      'Commands',
      each => [
        number(each.commands),
        each.commands_limit > 0 && muted(` (limit ${number(each.commands_limit)}/s)`),
      ],
      'number',
    ],
    ['Traffic', each => usage(each.traffic, each.traffic_limit || null, size), 'number'],
  ]);
