// second_factor.js: users manage their second factor, and the operator removes a lost one.
import { get, isSignedInAs, may, post, put, remove, session, setSession } from './api.js';
import { h, sentence } from './dom.js';
import { time } from './format.js';
import { ask, codeField, confirm, ownPasswordField, reveal } from './forms.js';
import { changed } from './router.js';
import { badge, button, card, copyable, facts, heading, notice } from './widgets.js';

const ROUTE = 'me/second-factor';
const QUIET_MODULES = 4;
const MODULE_PIXELS = 4;
const FEW_CODES = 3;

// Scanners need dark modules on white, also in the dark theme.
function qrCode(rows) {
  const side = (rows.length + 2 * QUIET_MODULES) * MODULE_PIXELS;
  const canvas = h('canvas.qr', { width: side, height: side }, 'QR code');
  const pen = canvas.getContext('2d');
  pen.fillStyle = 'white';
  pen.fillRect(0, 0, side, side);
  pen.fillStyle = 'black';
  pen.scale(MODULE_PIXELS, MODULE_PIXELS);
  pen.translate(QUIET_MODULES, QUIET_MODULES);
  rows.forEach((row, y) => [...row].forEach((bit, x) => bit === '1' && pen.fillRect(x, y, 1, 1)));
  return canvas;
}

// Like ask(), but resolves to the values together with the server's response.
async function askServer(title, { submit, ...options }) {
  let response;
  const values = await ask(title, {
    ...options,
    submit: async typed => {
      response = await submit(typed);
    },
  });
  return values && { ...values, ...response };
}

// Draws the whole console again, because the second factor can decide what the user may open.
async function finish(result) {
  if (!result) return;
  if (result.recovery_codes) {
    await reveal(
      'Save your recovery codes',
      'If you lose your phone, each of these codes signs you in once, together with your password. They cannot be shown again.',
      [['Recovery codes', result.recovery_codes.join('\n')]],
    );
  }
  setSession(await get('session'));
}

async function enroll() {
  const begun = await askServer('Set up a second factor', {
    content: [
      notice(
        'warn',
        'Your password will stop working in mail clients',
        h(
          'p',
          'Each mail client, including webmail, will need an application password, unless it uses single sign-on. You create these on the page “Passwords”. They will no longer open this website.',
        ),
      ),
      ownPasswordField(),
    ],
    submitLabel: 'Continue',
    submit: values => post(ROUTE, values),
  });
  if (!begun) return;
  const { password, secret } = begun;
  const result = await askServer('Connect your authenticator app', {
    content: [
      h('p', 'Scan the QR code with the app, or enter the key in it.'),
      qrCode(begun.qr_code),
      copyable(secret),
      codeField({
        hint: 'The six digits that the app shows.',
        inputmode: 'numeric',
        autofocus: true,
      }),
    ],
    submitLabel: 'Turn on',
    submit: ({ code }) => put(ROUTE, { password, secret, code }),
  });
  await finish(result);
}

const changeWithCode = (title, consequence, submitLabel, action) =>
  askServer(title, {
    content: [h('p', consequence), ownPasswordField(), codeField()],
    submitLabel,
    isDangerous: true,
    submit: values => post(`${ROUTE}/${action}`, values),
  }).then(finish);

const renewCodes = () =>
  changeWithCode(
    'Create new recovery codes?',
    'Your current recovery codes will stop working.',
    'Create',
    'recovery-codes',
  );

const removeOwn = () =>
  changeWithCode(
    'Remove your second factor?',
    'Your password alone will open your account again. To move to a new phone, set up a new second factor afterward.',
    'Remove',
    'remove',
  );

const removeLost = account =>
  changed(
    confirm(
      'Remove this second factor?',
      sentence`The password alone will open ${account.name} again. Make sure that the request comes from its owner.`,
      'Remove',
      () => remove(`${account.base}/second-factor`),
    ),
    'The second factor was removed.',
  );

function buttonsFor(account) {
  const removal = action => button('Remove second factor', action, 'destructive');
  const isSelf = account.isOwn || isSignedInAs(account.name);
  if (!account.second_factor)
    return isSelf && !session.app_password && button('Set up second factor', enroll);
  if (isSelf) return [button('New recovery codes', renewCodes), removal(removeOwn)];
  return may('operate') && removal(() => removeLost(account));
}

export function secondFactorSection(account) {
  const factor = account.second_factor;
  const left = factor?.recovery_codes;
  return card(
    'Second factor',
    {
      about:
        'With a second factor, signing in here also takes a code from an authenticator app, and mail clients need application passwords or single sign-on.',
      buttons: buttonsFor(account),
    },
    facts([
      ['Status', factor ? badge('On', 'good') : badge('Off')],
      Boolean(factor) && ['Set up', time(factor.created)],
      Boolean(factor) && ['Recovery codes left', left > FEW_CODES ? left : badge(left, 'warn')],
    ]),
    factor &&
      !account.isOwn &&
      !may('operate') &&
      h('p.muted', 'Only its owner or an operator can remove it.'),
  );
}

// The only page of an account that must have a second factor and has none yet.
export const enrollmentPage = () => [
  heading('Second factor', { about: session.name }),
  notice('info', '', 'Your account needs a second factor. Set one up to continue.'),
  secondFactorSection({ isOwn: true }),
];
