// password.js: the section with an account's main password (account_pages.js).
import { setPassword } from './account_actions.js';
import { put, session, setSession } from './api.js';
import { helpDesk } from './brand.js';
import { h } from './dom.js';
import { time } from './format.js';
import { field, form } from './forms.js';
import { button, card, facts, notice } from './widgets.js';
import { personName } from './wording.js';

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

function ownPasswordCard() {
  const reason = session.app_password
    ? 'You signed in with an application password. Sign in with your main password to make changes here.'
    : ['Your password cannot be changed here. Ask ', helpDesk(), ' where to change it.'];
  return session.can_change_password
    ? card(
        'Change your password',
        { about: 'This signs you out everywhere. Application passwords stay valid.' },
        passwordForm(),
      )
    : notice('info', '', h('p', reason));
}

const passwordFacts = account =>
  facts([
    account.password && ['Set', account.password_set ? time(account.password_set) : 'Not recorded'],
    account.password && ['Set by', personName(account.password_set_by)],
    [
      'Last used',
      account.password_last_used || account.password_set
        ? time(account.password_last_used)
        : 'Not recorded',
    ],
  ]);

export const passwordSection = account =>
  account.isOwn
    ? (account.password || !session.by_provider) && [
        card('Your password', {}, passwordFacts(account)),
        ownPasswordCard(),
      ]
    : card(
        'Password',
        {
          about: account.password ? 'Stored on this server.' : 'The account has no local password.',
          buttons: account.mayChange && button('Change password', () => setPassword(account)),
        },
        passwordFacts(account),
      );
