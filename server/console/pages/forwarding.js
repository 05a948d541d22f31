// forwarding.js: the sections about the forwarding of an account's mail (account_pages.js).
import { accountLink, cannotSend, isCustomer, may, put, remove, session } from './api.js';
import { helpDesk } from './brand.js';
import { h, sentence } from './dom.js';
import { parseList, time } from './format.js';
import { confirm, field, form } from './forms.js';
import { changed } from './router.js';
import { isPaused } from './security.js';
import { badge, button, card, facts, notice } from './widgets.js';

const forwardingForm = ({ base, forwarding, pause_forwarding: isHeld }) =>
  form({
    content: [
      field('to', 'Forward to', {
        value: forwarding.to.join('\n'),
        rows: 3,
        required: forwarding.to.length === 0,
        parse: parseList,
        spellcheck: 'false',
        autocapitalize: 'none',
        hint: 'Up to four email addresses, one on each line.',
      }),
      field('keep_copy', 'Keep a copy in this account', {
        type: 'checkbox',
        value: forwarding.keep_copy,
        hint: 'A message that cannot be forwarded, or that a filter moves to a folder, is always kept.',
      }),
    ],
    submitLabel: 'Save',
    submit: body =>
      changed(
        put(`${base}/forwarding`, body).then(() => true),
        body.to.length === 0
          ? 'Forwarding is off.'
          : `New messages are ${isHeld ? 'forwarded after the block ends' : 'now forwarded'}.`,
      ),
  });

const stop = ({ base, forwarding }) =>
  changed(
    confirm(
      'Stop forwarding?',
      sentence`New messages stay in this account, and are no longer sent to ${forwarding.to}.`,
      'Stop forwarding',
      () => remove(`${base}/forwarding`),
    ),
    'Forwarding is off.',
  );

function problemNotice({ forwarding: { available, why, to, last_failure: failed } }) {
  if (!available)
    return notice(
      'warn',
      'This server cannot forward mail',
      h(
        'p',
        'All messages stay in this account. ',
        isCustomer() ? ['Ask ', helpDesk(), ' to enable forwarding.'] : `The reason is that ${why}.`,
      ),
    );
  return (
    to.length > 0 &&
    failed &&
    notice(
      'warn',
      `A message could not be forwarded (${time(failed)})`,
      h('p', 'It is not lost. “Where is my mail?” shows what happened to it.'),
    )
  );
}

export function forwardingSection(account) {
  const { to, keep_copy: keepsCopy, available } = account.forwarding;
  const isOn = to.length > 0;
  const mayStop = account.mayChange && !session.app_password;
  const maySet =
    mayStop &&
    (account.isOwn ? !cannotSend(account) : may('manage') && !account.locked?.includes('access'));
  const restriction = session.app_password
    ? 'You signed in with an application password. Sign in with your main password to make changes here.'
    : account.isOwn
      ? 'This account may not send mail, so you cannot set up forwarding.'
      : 'Your role cannot set up forwarding for this account.';
  const state = isPaused(account, 'forwarding')
    ? badge('Paused', 'warn')
    : badge('On', available ? 'good' : 'warn');
  return [
    problemNotice(account),
    available && !maySet && notice('info', '', restriction),
    card(
      'Forward incoming mail',
      {
        about: 'Messages that a filter deletes, or moves to Junk or Trash, are not forwarded.',
        buttons: [
          isOn ? state : badge('Off'),
          isOn && mayStop && button('Stop forwarding', () => stop(account)),
        ],
      },
      available && maySet
        ? forwardingForm(account)
        : isOn &&
            facts([
              ['Forward to', sentence`${to}`],
              ['Copy in this account', keepsCopy ? 'Yes' : 'No'],
            ]),
    ),
  ];
}

// A forgotten forward, or that of an intruder, is a common reason for missing mail.
export const forwardingNotice = ({ name, isOwn, forwarding, ...account }) =>
  forwarding.to.length > 0 &&
  !isPaused(account, 'forwarding') &&
  forwarding.available &&
  notice(
    'info',
    '',
    h(
      'p',
      sentence`Incoming mail is forwarded to ${forwarding.to}`,
      forwarding.keep_copy ? '. ' : ', and no copy is kept. ',
      h('a', { href: isOwn ? '#/me/forwarding' : accountLink(name, '/forwarding') }, 'Review'),
    ),
  );
