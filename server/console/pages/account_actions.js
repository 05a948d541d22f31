// account_actions.js: the dialogs with which an administrator changes an account. Each function
// takes the result of GET /accounts/NAME.
import { addressField, revealLogin } from './accounts.js';
import { ROLES, SCOPES, accountLink, isSignedInAs, may, path, post, put, remove } from './api.js';
import { h, sentence } from './dom.js';
import { counted, domainOf, parseCount, size } from './format.js';
import { ask, assignedPasswordField, confirm, countField, field, sizeField } from './forms.js';
import { changed, refresh, show } from './router.js';
import { offeringTokens } from './tokens.js';
import { toast } from './widgets.js';

export const baseOf = account => path`accounts/${account.name}`;

// Staff may not change an account whose role has a right that they lack.
const NEEDED_TO_CHANGE = { operator: 'operate', support: 'operate', 'domain-admin': 'manage' };
// The server lists the parts that it would refuse for other reasons, such as the operator's block.
export const mayChange = (account, part) =>
  may(NEEDED_TO_CHANGE[account.role] ?? 'help') &&
  !account.locked?.some(lock => lock === 'account' || lock === part);

export async function setPassword(account) {
  if (isSignedInAs(account.name)) {
    location.hash = '#/me/password';
    return;
  }
  const password = assignedPasswordField();
  const values = await ask('Set a new password', {
    content: [
      h(
        'p',
        sentence`The current password of ${account.name} stops working, and all sessions end. Application passwords stay valid, so use “Secure this account” if the password was stolen.`,
      ),
      password,
    ],
    submitLabel: 'Set password',
    submit: body => put(baseOf(account), body),
  });
  if (values && password.isGenerated()) {
    await revealLogin(
      'Password changed',
      'Give it to the user. It cannot be shown again.',
      account.name,
      values.password,
    );
  }
  await changed(values, 'The password was changed.');
}

export async function rename(account) {
  let renamed;
  await ask('Rename account', {
    content: [
      h(
        'p',
        sentence`The old name ${account.name} still receives mail and can log in until you release it. Mail clients must reconnect.`,
      ),
      addressField('New name', domainOf(account.name)),
    ],
    submitLabel: 'Rename',
    submit: async body => {
      renamed = await post(`${baseOf(account)}/rename`, body);
    },
  });
  if (!renamed) return;
  toast('The account was renamed.');
  history.replaceState(null, '', accountLink(renamed.name));
  await refresh();
}

export const release = name =>
  changed(
    confirm(
      'Release this former name?',
      sentence`${name} no longer receives mail or logs in, and can be given to another account.`,
      'Release',
      () => remove(path`former-names/${name}`),
    ),
    'The name was released.',
  );

const askToBlock = account =>
  ask('Block this account?', {
    content: [
      h(
        'p',
        sentence`${account.name} can no longer log in, and all sessions end. Incoming mail is still delivered.`,
      ),
      field('blocked', 'Reason', {
        placeholder: 'Please contact support',
        hint: 'The user sees this text when a login fails.',
      }),
      field('pauses', 'Pause forwarding and automatic replies', {
        type: 'checkbox',
        hint: 'Until the block ends, all incoming mail stays in the account.',
      }),
    ],
    submitLabel: 'Block',
    isDangerous: true,
    submit: ({ blocked, pauses }) =>
      put(`${baseOf(account)}/access`, {
        blocked: blocked || 'Please contact support',
        ...(pauses && { pause_forwarding: true }),
      }),
  });

export const block = account =>
  changed(
    offeringTokens(account, () => askToBlock(account)),
    'The account is blocked.',
  );

export const unblock = account =>
  changed(
    put(`${baseOf(account)}/access`, { blocked: null }).then(() => true),
    'The account is no longer blocked.',
  );

export const setScope = account =>
  changed(
    ask('Change scope', {
      content: [
        field('scope', 'Scope', {
          value: account.scope ?? 'all',
          options: Object.entries(SCOPES),
          hint: 'It applies to all passwords of the account, and a change ends all sessions. An account that may only send cannot sign in here.',
        }),
      ],
      submitLabel: 'Save',
      submit: body => put(`${baseOf(account)}/access`, body),
    }),
    'The scope was saved.',
  );

// Only the limits that were edited are sent, so that the others keep following their defaults.
export const setQuota = account =>
  changed(
    ask('Change quota', {
      content: [
        sizeField(
          'storage',
          'Storage',
          account.quota.storage.limit,
          `For example 2 GB. The account uses ${size(account.quota.storage.used)}.`,
        ),
        countField('messages', 'Messages', account.quota.messages.limit),
        countField('mailboxes', 'Folders', account.quota.mailboxes.limit),
      ],
      submitLabel: 'Save',
      submit: async limits => {
        const edited = Object.entries(limits).filter(
          ([key, limit]) => limit !== account.quota[key].limit,
        );
        if (edited.length > 0) await put(`${baseOf(account)}/quota`, Object.fromEntries(edited));
      },
    }),
    'The quota was saved.',
  );

export function setRole(account) {
  const roles = [
    'user',
    domainOf(account.name) && 'domain-admin',
    ...(may('operate') ? ['support', 'operator'] : []),
  ];
  return changed(
    ask('Change role', {
      content: [
        field('role', 'Role', {
          value: account.role,
          options: roles.filter(Boolean).map(role => [role, ROLES[role]]),
          hint: 'A domain administrator manages the accounts and aliases of one domain. Support helps the users of all domains. An operator can do everything.',
        }),
      ],
      submitLabel: 'Save',
      submit: body => put(`${baseOf(account)}/role`, body),
    }),
    'The role was saved.',
  );
}

// `days` is the value that the dialog proposes, and `current` is the value in effect.
export async function setKeepDeleted(account, days, current) {
  const url = `${baseOf(account)}/keep-deleted`;
  let isShorter;
  const values = await ask('Keep deleted messages', {
    content: [
      field('days', 'Days', {
        value: days,
        required: true,
        parse: parseCount,
        inputmode: 'numeric',
        hint: 'Messages that are deleted from now on can be restored for this long. 0 turns this off.',
      }),
    ],
    submitLabel: 'Save',
    submit: async body => {
      isShorter = body.days < current;
      if (!isShorter) await put(url, body);
    },
  });
  const { messages = 0, bytes = 0 } = account.folders.find(folder => folder.deleted_mail) ?? {};
  const lost = values?.days
    ? `Those that were deleted more than ${counted(values.days, 'day')} ago`
    : 'All of them';
  await changed(
    values && isShorter
      ? confirm(
          'Shorten the retention period?',
          [
            sentence`${account.name} has `,
            `${counted(messages, 'recoverable message')} (${size(bytes)}). ${lost} are removed permanently.`,
          ],
          'Remove messages',
          () => put(url, values),
        )
      : values,
    'The retention period was saved.',
  );
}

export const disconnect = account =>
  changed(
    confirm(
      'End all sessions?',
      sentence`All clients of ${account.name} are disconnected. They can log in again.`,
      'End sessions',
      () => post(`${baseOf(account)}/kick`),
    ),
    'The sessions were ended.',
  );

export async function deleteAccount(account) {
  const { messages, storage, mailboxes } = account.quota;
  const content = `${counted(messages.used, 'message')} (${size(storage.used)}) in ${counted(mailboxes.used, 'folder')}`;
  const askToDelete = () =>
    confirm(
      'Delete this account?',
      sentence`${account.name} is deleted with ${content}. This cannot be undone.`,
      'Delete account',
      () => remove(baseOf(account)),
      account.name,
    );
  if (!(await offeringTokens(account, askToDelete))) return;
  toast('The account was deleted.');
  history.replaceState(null, '', '#/accounts');
  await show();
}
