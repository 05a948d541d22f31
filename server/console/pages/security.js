// security.js: "Secure this account", and the settings that an intruder may have left.
import {
  accountLink,
  cannotSend,
  get,
  isSignedInAs,
  item,
  may,
  post,
  put,
  remove,
  session,
} from './api.js';
import { h, sentence } from './dom.js';
import { counted, time } from './format.js';
import { ask, confirm, field, ownPasswordField, reveal } from './forms.js';
import { changed, refresh } from './router.js';
import { isStandbyBehind } from './standby.js';
import { offeringTokens } from './tokens.js';
import { actions, badge, button, card, deferred, muted, notice, rowButton, table } from './widgets.js';

const ACTIONS = {
  redirect: 'Forwards mail to',
  notify: 'Sends a notification to',
  fileinto: 'Moves mail to',
  include: 'Runs the filter',
  vacation: 'Sends an automatic reply',
  discard: 'Deletes mail',
  reject: 'Rejects mail',
  ereject: 'Rejects mail',
};

const linkTo = (account, tab) => (account.isOwn ? `#/me${tab}` : accountLink(account.name, tab));

function secureForm(account) {
  const hasPassword = account.password;
  return [
    h(
      'p',
      sentence`All application passwords, sessions and push notifications of ${account.name} end. `,
      hasPassword
        ? 'Every mail client then needs the new password.'
        : 'Its password is not stored here, so change it first where it is stored.',
    ),
    h('p', 'Forwarding, automatic replies and recent shares are paused until they are confirmed.'),
    hasPassword && account.provider_link && h('p', 'The link for single sign-on is removed.'),
    account.isOwn && ownPasswordField('old_password', 'Current password'),
    hasPassword &&
      field('password', 'New password', {
        type: 'password',
        autocomplete: 'new-password',
        parse: text => text || undefined,
        hint: 'Leave it empty to get a generated one.',
      }),
    !account.isOwn &&
      account.second_factor &&
      may('host') &&
      !account.locked?.includes('second-factor') &&
      field('remove_second_factor', 'Remove the second factor', {
        type: 'checkbox',
        hint: `It was set up: ${time(account.second_factor.created)}.`,
      }),
  ];
}

async function askToSecure(account) {
  let result;
  await ask('Secure this account?', {
    content: secureForm(account),
    submitLabel: 'Secure account',
    isDangerous: true,
    submit: async ({ remove_second_factor: removes, ...passwords }) => {
      const body = { ...passwords, ...(removes && { remove_second_factor: true }) };
      result = await post(`${account.base}/secure`, body);
    },
  });
  if (!result) return false;
  const isBehind = isStandbyBehind().catch(() => false);
  await reveal(
    result.password_changed ? 'The account is secured' : 'All sessions have ended',
    [
      result.warnings.map(text => [h('strong', text), ' ']),
      result.password && 'The new password cannot be shown again. ',
      'Next, check what an intruder may have left.',
    ],
    result.password ? [['New password', result.password]] : [],
  );
  if (await isBehind)
    await reveal(
      'The standby does not have this change yet',
      'If it is promoted before it has caught up, secure the account again.',
      [],
    );
  return true;
}

async function secure(account) {
  if (!(await offeringTokens(account, () => askToSecure(account)))) return;
  if (location.hash === linkTo(account, '/security')) await refresh();
  else location.hash = linkTo(account, '/security');
}

export function secureSection(account) {
  // Staff secure their own account as its owner, with its password.
  const isOwn = isSignedInAs(account.name);
  const target = isOwn ? { ...account, isOwn, base: 'me' } : account;
  return (
    account.mayChange &&
    !session.app_password &&
    card('Stolen password?', {
      about: 'Sets a new password, and signs out every device and application.',
      buttons: button('Secure this account', () => secure(target), 'destructive'),
    })
  );
}

const removal = (label, subject, consequence, request) =>
  rowButton(label, subject, () =>
    changed(confirm(`${label} ${subject}?`, consequence, label, request), 'The change was saved.'),
  );

const confirmation = (account, subject, consequence, route) =>
  !session.app_password &&
  !account.locked?.includes('access') &&
  removal('Confirm', subject, consequence, () => remove(account.base + route));

const sendingConfirmation = (account, subject, consequence, name) =>
  !cannotSend(account) && confirmation(account, subject, consequence, `/pauses/${name}`);

// Any change would end the pause, which a domain administrator may not do during the operator's block.
export const isVacationLocked = account =>
  account.locked?.includes('access') && account.paused?.includes('vacation');

export const vacationOffButton = ({ base }) =>
  removal('Turn off', 'the vacation reply', 'Its text is kept.', () =>
    put(`${base}/vacation`, { isEnabled: false }),
  );

// The first cell of a row. The time of a change is unknown if it preceded the upgrade.
const setting = (name, changedAt, isPaused = false) => [
  name,
  isPaused && [' ', badge('Paused', 'warn')],
  changedAt && h('div', muted(`Changed: ${time(changedAt)}`)),
];

const filterRow = (base, filter) => [
  setting(
    [sentence`Filter ${filter.name} `, filter.active ? badge('Active', 'warn') : badge('Inactive')],
    filter.changed,
  ),
  [
    filter.actions.map(each => h('div', ACTIONS[each.command], sentence` ${each.target}`)),
    filter.more_actions > 0 && h('div', `And ${counted(filter.more_actions, 'more action')}`),
    filter.actions.length === 0 && 'Does not forward, move or delete mail',
  ],
  actions(
    filter.active &&
      removal('Turn off', `filter ${filter.name}`, 'It is kept, but no longer runs.', () =>
        remove(`${base}/active-filter`),
      ),
    removal('Delete', `filter ${filter.name}`, 'All of its rules are deleted permanently.', () =>
      remove(`${base}/filters${item(filter.name)}`),
    ),
  ),
];

const filterPauseRow = account => [
  setting('Sending by filters', null, true),
  'No filter sends mail or moves it to another account. Filters still sort and delete mail.',
  sendingConfirmation(
    account,
    'sending by filters',
    'All filters can send mail again, so first delete those that you do not recognize.',
    'filters',
  ),
];

const shareRow = (account, { id, who, folders, paused_folders: paused = [], changed: changedAt }) => [
  setting(sentence`Shared with ${who}`, changedAt, paused.length > 0),
  [
    folders.join(', '),
    paused.length > 0 && paused.length < folders.length && h('div', `Paused: ${paused.join(', ')}`),
  ],
  actions(
    paused.length > 0 &&
      confirmation(
        account,
        `sharing with ${who}`,
        'They regain access to these folders.',
        `/share-pauses${item(id)}`,
      ),
    removal('Stop', `sharing with ${who}`, 'They lose access to all of these folders.', () =>
      remove(`${account.base}/shares${item(id)}`),
    ),
  ),
];

const signatureRow = (base, { id, email, text, html, changed: changedAt }) => [
  setting(sentence`Signature of ${email}`, changedAt),
  [text && h('div', text), html && h('div', sentence`HTML: ${html}`)],
  removal('Remove', `the signature of ${email}`, 'Its text is deleted permanently.', () =>
    remove(`${base}/identity-signatures${item(id)}`),
  ),
];

const identityRow = (base, { id, email, bcc, reply_to: replyTo, changed: changedAt }) => [
  setting(sentence`Mail sent as ${email}`, changedAt),
  [
    bcc.length > 0 && h('div', sentence`Hidden copies go to ${bcc}`),
    replyTo.length > 0 && h('div', sentence`Replies go to ${replyTo}`),
  ],
  removal('Remove', `Bcc and Reply-To of ${email}`, 'The name and signature are kept.', () =>
    remove(`${base}/identity-addresses${item(id)}`),
  ),
];

const retentionRow = (base, { folder, days, changed: changedAt }) => [
  setting(sentence`Automatic deletion in ${folder}`, changedAt),
  `Deletes mail after ${counted(days, 'day')}`,
  removal('Stop', `automatic deletion in ${folder}`, 'The folder keeps its messages.', () =>
    remove(`${base}/retention${item(folder)}`),
  ),
];

// Returns [setting, details, buttons] for each finding.
function findings(account, review) {
  const { base } = account;
  const isUnconfirmed = name => review.paused.includes(name);
  return [
    review.forwarding.length > 0 && [
      setting('Forwarding', review.forwarding_changed, isUnconfirmed('forwarding')),
      sentence`Forwards mail to ${review.forwarding}`,
      actions(
        isUnconfirmed('forwarding') &&
          sendingConfirmation(account, 'forwarding', 'New mail is forwarded again.', 'forwarding'),
        !session.app_password &&
          removal('Stop', 'forwarding', 'New mail stays in this account.', () =>
            remove(`${base}/forwarding`),
          ),
      ),
    ],
    ...review.filters.map(filter => filterRow(base, filter)),
    isUnconfirmed('filters') && filterPauseRow(account),
    review.vacation && [
      setting('Vacation reply', review.vacation_changed, isUnconfirmed('vacation')),
      h('a', { href: linkTo(account, '/vacation') }, 'Turned on'),
      actions(
        isUnconfirmed('vacation') &&
          sendingConfirmation(account, 'the vacation reply', 'It is sent again.', 'vacation'),
        !isVacationLocked(account) && vacationOffButton(account),
      ),
    ],
    ...review.identities.map(identity => identityRow(base, identity)),
    ...review.signatures.map(signature => signatureRow(base, signature)),
    ...review.shares.map(share => shareRow(account, share)),
    ...review.retention.map(period => retentionRow(base, period)),
    review.second_factor && [
      'Second factor',
      [
        h('a', { href: linkTo(account, '/password') }, `Set up: ${time(review.second_factor)}`),
        '. If an intruder did this, it must be removed.',
      ],
    ],
  ].filter(Boolean);
}

async function reviewTable(account) {
  // During an upgrade, an older node may answer without these lists.
  const review = { paused: [], signatures: [], ...(await get(`${account.base}/review`)) };
  const unread = review.unread.join(', ').replace('_', ' ');
  return [
    unread && notice('bad', 'This list is incomplete', h('p', `Could not read: ${unread}.`)),
    table(
      [
        ['Setting', row => row[0]],
        ['Details', row => row[1], 'wide'],
        account.mayChange && ['', row => row[2], 'buttons'],
      ],
      findings(account, review),
      unread ? 'Try again later.' : 'No forwarding, filter, vacation reply or shared folder.',
      Infinity,
    ),
  ];
}

// `name` is 'forwarding' or 'vacation'.
export const isPaused = (account, name) =>
  account.pause_forwarding || account.paused?.includes(name);

export const pauseNotice = account => [
  account.pause_forwarding &&
    notice(
      'warn',
      'Paused while the account is blocked',
      h('p', 'Its forwarding, filters and vacation reply send no mail.'),
    ),
  account.paused?.length > 0 &&
    notice(
      'warn',
      `Paused until confirmed: ${account.paused.join(', ')}`,
      h(
        'p',
        'Since the account was secured, these settings send no mail. Saving the forwarding or the vacation reply also confirms it. ',
        (account.isOwn || may('help')) && h('a', { href: linkTo(account, '/security') }, 'Review'),
      ),
    ),
];

export const reviewSection = account =>
  card(
    'What an intruder may have left',
    {
      about: `These settings outlast a new password. Remove those that ${account.isOwn ? 'you do' : 'the user does'} not recognize, and confirm the others if they are paused.`,
    },
    deferred(() => reviewTable(account)),
  );
