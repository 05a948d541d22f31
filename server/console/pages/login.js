// login.js: the sign-in page.
import { post, setSession } from './api.js';
import { fill, h } from './dom.js';
import { codeField, field, form } from './forms.js';
import { button, notice } from './widgets.js';

export const brand = more =>
  h('div.brand', h('img', { src: 'icon.svg', alt: '', width: 28, height: 28 }), 'Tidemark', more);

const signIn = async values => setSession(await post('session', values));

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

// `reason` explains why the previous session has ended, and may be empty.
export function loginPage(reason) {
  const panel = h('section.card.stack');
  const askForCode = credentials =>
    fill(
      panel,
      h('h1', 'Second factor'),
      h('div', codeForm(credentials)),
      button('Back', () => draw(false).querySelector('input').focus()),
    )
      .querySelector('input')
      .focus();
  const draw = isToken =>
    fill(
      panel,
      h('h1', 'Sign in'),
      h('div', loginForm(isToken, askForCode)),
      button(isToken ? 'Use a password instead' : 'Use a token instead', () =>
        draw(!isToken).querySelector('input').focus(),
      ),
    );
  return h(
    'main.login',
    brand(),
    reason && h('div', { role: 'alert' }, notice('info', '', reason)),
    draw(false),
  );
}
