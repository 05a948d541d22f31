// forms.js: forms and dialogs. A form shows an error at the field that caused it or above its
// buttons, keeps what the user typed, and cannot be submitted twice.
import { session } from './api.js';
import { brand } from './brand.js';
import { fill, h } from './dom.js';
import { exactSize, parseCount, parseSize } from './format.js';
import { confirmation, visitProvider } from './provider.js';
import { lastPressed } from './router.js';
import { actions, button, copyable, notice, toast } from './widgets.js';

let fieldCount = 0;

// Returns { name, element, read }. read() returns the value, or marks the field and throws.
// `parse` converts the text, `options` ([value, label]) makes a select, `rows` makes a text area,
// and `after` is shown after the input. Other keys become attributes of the input.
export function field(
  name,
  label,
  { value = '', hint, parse, options, rows, after, required, ...attributes } = {},
) {
  const id = `field-${++fieldCount}`;
  const input = h(
    options ? 'select' : rows ? 'textarea' : 'input',
    {
      id,
      name,
      rows,
      required,
      'aria-describedby': `${id}-hint`,
      autocomplete: 'off',
      autocapitalize: !rows && 'none',
      spellcheck: String(Boolean(rows)),
      ...attributes,
    },
    options?.map(([key, text]) => h('option', { value: key }, text)),
  );
  const isCheckbox = attributes.type === 'checkbox';
  const isVerbatim = options || rows || attributes.type === 'password';
  const help = h('p.hint', { id: `${id}-hint` }, hint);
  input[isCheckbox ? 'checked' : 'value'] = value ?? '';
  input.addEventListener('input', () => {
    input.removeAttribute('aria-invalid');
    fill(help, hint);
  });
  const reject = message => {
    input.setAttribute('aria-invalid', 'true');
    fill(help, message);
    input.focus();
    throw Object.assign(new Error(message), { isShown: true });
  };
  const read = values => {
    if (isCheckbox) return input.checked;
    const text = isVerbatim ? input.value : input.value.trim();
    if (input.validity.badInput) reject('This value is incomplete.');
    if (required && text === '') reject('This field is required.');
    try {
      return parse ? parse(text, values) : text;
    } catch (error) {
      return reject(error.message);
    }
  };
  const caption = h('label', { for: id }, label);
  const element = isCheckbox
    ? h('div.field.checkbox', input, caption, help)
    : h('div.field', caption, h('div.control', input, after), help);
  return { name, element, input, read };
}

export const sizeField = (name, label, bytes, hint, placeholder = 'No limit') =>
  field(name, label, { value: exactSize(bytes), parse: parseSize, placeholder, hint });

export const countField = (name, label, value, hint) =>
  field(name, label, {
    value,
    parse: parseCount,
    placeholder: 'No limit',
    inputmode: 'numeric',
    hint,
  });

// Users who came through the identity provider confirm there instead, which ask() arranges.
export function ownPasswordField(name = 'password', label = 'Your password') {
  if (!session.by_provider)
    return field(name, label, { type: 'password', required: true, autocomplete: 'current-password' });
  const value = confirmation();
  const element = h('p.muted', `Confirmed with ${brand.provider}.`);
  return { name, element, read: () => value, needsProvider: !value };
}

export const codeField = options =>
  field('code', 'Code', {
    required: true,
    autocomplete: 'one-time-code',
    hint: 'The six digits from your authenticator app, or a recovery code.',
    ...options,
  });

// Returns 20 random characters (100 bits), without those that are easy to confuse.
function randomPassword() {
  const alphabet = 'abcdefghijkmnpqrstuvwxyz23456789';
  const letters = [...crypto.getRandomValues(new Uint8Array(20))].map(byte => alphabet[byte % 32]);
  return letters.join('').match(/.{5}/g).join('-');
}

// Returns a field in which an administrator chooses the password of another user.
export function assignedPasswordField(options) {
  const generate = button('Generate', () => {
    Object.assign(made.input, { type: 'text', value: randomPassword() });
    made.input.dispatchEvent(new Event('input'));
  });
  const made = field('password', 'Password', {
    type: 'password',
    required: true,
    autocomplete: 'new-password',
    after: generate,
    ...options,
  });
  return { ...made, isGenerated: () => made.input.type === 'text' };
}

// `content` has fields and other elements. submit(values) may throw to report an error. Before
// that, a field's approve(value) may resolve to false, which leaves the form open.
export function form({ content, submitLabel, isDangerous, submit, secondary }) {
  const items = content.flat().filter(Boolean);
  const problem = h('div', { role: 'alert' });
  const send = h(`button.${isDangerous ? 'danger' : 'primary'}`, { type: 'submit' }, submitLabel);
  const onsubmit = async event => {
    event.preventDefault();
    if (send.hasAttribute('aria-busy')) return;
    send.setAttribute('aria-busy', 'true');
    fill(problem);
    try {
      const values = {};
      for (const item of items.filter(each => each.read)) values[item.name] = item.read(values);
      const approvals = items.map(item => item.approve?.(values[item.name]) ?? true);
      if ((await Promise.all(approvals)).every(Boolean)) await submit(values);
    } catch (error) {
      if (!error.isShown) fill(problem, notice('bad', '', error.message));
    }
    send.removeAttribute('aria-busy');
  };
  return h(
    'form',
    { novalidate: true, onsubmit },
    items.map(item => item.element ?? item),
    problem,
    actions(secondary, send),
  );
}

// Opens a modal dialog, and resolves to the argument of close(), or to undefined after Escape.
function openDialog(title, contentOf) {
  return new Promise(resolve => {
    const id = `dialog-${++fieldCount}`;
    const dialog = h('dialog', { 'aria-labelledby': id });
    const close = result => {
      dialog.close();
      dialog.remove();
      resolve(result);
    };
    dialog.addEventListener('close', () => close());
    document.body.append(fill(dialog, h('h2', { id }, title), contentOf(close)));
    dialog.showModal();
  });
}

// Shows a form in a dialog. Resolves to the values after submit() has succeeded, or to undefined
// if the user cancels. Without fields the focus is on Cancel, so that Enter destroys nothing.
// A request cannot be canceled once it is sent, so its outcome is still reported.
export async function ask(title, options) {
  if (options.content.some(item => item?.needsProvider)) return askProviderFirst(title);
  let pending;
  const send = async values => {
    await options.submit(values);
    return values;
  };
  const submitted = await openDialog(title, close =>
    form({
      ...options,
      secondary: button('Cancel', () => close()),
      submit: async values => {
        pending = send(values);
        try {
          close(await pending);
        } finally {
          pending = undefined;
        }
      },
    }),
  );
  return submitted ?? pending?.catch(error => void toast(error.message, 'bad'));
}

// The dialog opens again when the browser has returned.
async function askProviderFirst(title) {
  await ask(title, {
    content: [h('p', `To confirm that it is you, sign in with ${brand.provider} again.`)],
    submitLabel: 'Continue',
    submit: () => visitProvider('me/confirmation', undefined, { opener: lastPressed() }),
  });
}

// Asks before a destructive action. `consequence` names what will be lost. With `typed`, the user
// must type that name.
export function confirm(title, consequence, submitLabel, submit, typed) {
  const parse = text => {
    if (text.normalize().toLowerCase() !== typed.toLowerCase())
      throw new Error('The name does not match.');
  };
  const check = typed && field('name', ['Type ', h('bdi.name', typed), ' to confirm'], { parse });
  return ask(title, {
    content: [h('p', consequence), check],
    submitLabel,
    submit,
    isDangerous: true,
  });
}

// Shows values that cannot be displayed again. `secrets` are [label, value], and `more` follows.
export function reveal(title, about, secrets, more) {
  return openDialog(title, close =>
    h(
      'div.stack',
      h('p', about),
      secrets.map(([label, value]) => h('div.field', h('span.label', label), copyable(value))),
      more,
      actions(button('Done', close, 'primary')),
    ),
  );
}
