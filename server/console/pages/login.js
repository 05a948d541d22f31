// login.js: the sign-in page.
import { post, setSession } from './api.js';
import { brand, brandHeader, helpDesk } from './brand.js';
import { fill, h } from './dom.js';
import { codeField, field, form } from './forms.js';
import { visitProvider } from './provider.js';
import { button, notice } from './widgets.js';

const signIn = async values => setSession(await post('session', values));

let awaitsCode = null; // the credentials of a sign-in through the provider, for the next page

const signInThere = isFresh => visitProvider('session/provider', { fresh: isFresh }, { isFresh });

// Finishes a sign-in with the result of takeResponse().
export async function signInByProvider({ body, isFresh }) {
  try {
    await signIn(body()).catch(error => {
      if (!error.result?.fresh_required || isFresh) throw error;
      return signInThere(true);
    });
  } catch (error) {
    awaitsCode = error.result?.code_required && { flow_token: error.result.flow_token };
    setSession(null, awaitsCode ? '' : error.message);
  }
}

const providerChoice = () =>
  brand.provider &&
  h(
    'div.provider',
    button(`Sign in with ${brand.provider}`, () => signInThere(false), 'primary'),
    h('p.muted', 'or with a password'),
  );

const codeForm = credentials =>
  form({
    content: [codeField()],
    submitLabel: 'Sign in',
    submit: ({ code }) => signIn({ ...credentials, code }),
  });

function loginForm(isToken, askForCode) {
  const content = isToken
    ? [
        field('token', 'API token', {
          type: 'password',
          required: true,
          hint: 'An operator creates one with: tidemark token add NAME all',
        }),
      ]
    : [
        field('name', 'Email address or account name', {
          required: true,
          autocomplete: 'username',
          inputmode: 'email',
        }),
        field('password', 'Password', {
          type: 'password',
          required: true,
          autocomplete: 'current-password',
        }),
      ];
  return form({
    content,
    submitLabel: 'Sign in',
    submit: values =>
      signIn(values).catch(error => {
        if (!error.result?.code_required) throw error;
        askForCode(values);
      }),
  });
}

const whomToAsk = question => h('p.muted', question, ' Ask ', helpDesk(), '.');

// `reason` explains why the previous session has ended, and may be empty.
export function loginPage(reason) {
  const panel = h('div.stack');
  const draw = (title, content, ...below) =>
    fill(panel, h('section.card.stack', h('h1', title), h('div', content)), below);
  const focus = element => element.querySelector('input').focus();
  const link = (label, next) => button(label, () => focus(next()), 'quiet.small');
  const askForCode = credentials =>
    focus(
      draw(
        'Enter your code',
        codeForm(credentials),
        whomToAsk('Lost your phone and your recovery codes?'),
        link('Back', askForPassword),
      ),
    );
  const askForToken = () =>
    draw('Sign in with a token', loginForm(true), link('Use a password instead', askForPassword));
  const askForPassword = () =>
    draw(
      'Sign in',
      [providerChoice(), loginForm(false, askForCode)],
      whomToAsk('Forgot your password?'),
      link('Other ways to sign in', askForToken),
    );
  const credentials = awaitsCode;
  awaitsCode = null;
  if (credentials) askForCode(credentials);
  else askForPassword();
  return h(
    'main.login',
    brandHeader(),
    reason && h('div', { role: 'alert' }, notice('info', '', reason)),
    panel,
  );
}
