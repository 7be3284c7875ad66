/**
 * The page's script. It inserts text only as text nodes, so nothing that a member wrote can become markup. Every
 * request carries the token and `x-user`, by which the router finds the login instance with the session.
 */
const REFRESH_MS = 4_000;
const RETRIES = 10;
/** A payment is sent again once a second while there is no connection, this many times. */
const PAYMENT_RETRIES = 60;
const MOST_CENTS = 100_000_000;

const element = (id) => document.getElementById(id);
const names = new Map();
/** `visit` changes with each login and logout, so that a late response is not shown to the next member. */
const state = { session: readSession(), visit: 0, refreshing: undefined };

class Refused extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** Returns the response's JSON. It retries on 503, and throws `Refused` for any other error status. */
async function request(method, path, { body, user, headers } = {}) {
  const options = { method, headers: { ...identity(user), ...headers } };
  if (body !== undefined) {
    options.body = JSON.stringify(body);
    options.headers['content-type'] = 'application/json';
  }
  for (let attempt = 1; ; attempt++) {
    const response = await fetch(path, options);
    if (response.status !== 503 || attempt > RETRIES) return answerOf(response);
    const seconds = Number(response.headers.get('retry-after')) || 1;
    show(
      'wait',
      `Not available at the moment (503). Trying again in ${seconds} s (${attempt} of ${RETRIES}).`,
    );
    await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
    clear('wait');
  }
}

/** Returns the headers that identify the logged-in member, or `user` before the login. */
function identity(user) {
  if (state.session === undefined) return { 'x-user': user };
  return { 'x-user': state.session.email, authorization: `Bearer ${state.session.token}` };
}

async function answerOf(response) {
  const isJson = response.headers.get('content-type')?.startsWith('application/json');
  const answer = isJson ? await response.json() : {};
  if (response.ok) return answer;
  throw new Refused(response.status, answer.error ?? `the answer was ${response.status}`);
}

async function logIn(email, password) {
  const user = email.trim().toLowerCase();
  const { token } = await request('POST', '/login/session', { body: { email: user, password }, user });
  changeMember({ email: user, token });
  clear();
  await refresh();
}

async function logOut() {
  await request('DELETE', '/login/session').catch(() => undefined); // A session that is already gone is fine.
  changeMember(undefined);
  show('good', 'You are logged out.');
}

/** Removes everything of the former member from the page. */
function changeMember(session) {
  state.visit++;
  saveSession(session);
  element('pay').reset();
  delete element('pay').dataset.key;
  for (const id of ['balance', 'community-instance', 'calls', 'login-instance', 'since'])
    element(id).textContent = '–';
  for (const id of ['transfers', 'members']) element(id).replaceChildren();
  render();
}

async function refresh() {
  const { visit } = state;
  if (state.session === undefined || state.refreshing === visit) return;
  state.refreshing = visit;
  try {
    const session = await request('GET', '/login/session');
    if (state.visit !== visit) return;
    saveSession({ ...state.session, token: session.token });
    renderSession(session);
    const [balance, { transfers }, { members }] = await Promise.all([
      request('GET', '/balance'),
      request('GET', '/transfers'),
      request('GET', '/members'),
    ]);
    if (state.visit !== visit) return;
    renderBalance(balance);
    renderMembers(members);
    renderTransfers(transfers);
    clear('lost-contact');
  } catch (error) {
    if (state.visit === visit) explain(error, 'Retrying.');
  } finally {
    if (state.refreshing === visit) state.refreshing = undefined;
  }
}

async function pay(form) {
  const { to, amount, memo } = Object.fromEntries(new FormData(form));
  // The key stays until the form changes, so pressing the button again after a lost response does not pay twice.
  form.dataset.key ??= randomKey();
  const headers = { 'idempotency-key': form.dataset.key };
  const body = { to: to.trim().toLowerCase(), cents: parseCents(amount), memo };
  if (body.cents < 1 || body.cents > MOST_CENTS)
    return show('bad', `The amount must be from ${formatCents(1)} to ${formatCents(MOST_CENTS)}.`);
  if (!(await sendPayment({ body, headers }))) return;
  show('good', `Paid ${formatCents(body.cents)} to ${names.get(body.to) ?? body.to}.`);
  form.reset();
  delete form.dataset.key;
  form.to.focus();
  await refresh();
}

/** Returns whether the payment was made and its member is still there. Its idempotency key makes every retry safe. */
async function sendPayment(options) {
  const { visit } = state;
  for (let attempt = 1; state.visit === visit; attempt++) {
    try {
      await request('POST', '/transfers', options);
      return state.visit === visit;
    } catch (error) {
      if (state.visit !== visit) break;
      if (error instanceof Refused) throw error;
      if (attempt > PAYMENT_RETRIES) {
        show('unconfirmed', 'The payment is not confirmed. Press Pay again: it will not be made twice.');
        break;
      }
      show('payment', 'No connection to the server. The payment is sent when it is back.');
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
  return false;
}

/** @param next what follows if there is no connection */
function explain(error, next = 'Please try again.') {
  const lost = error instanceof Refused && error.status === 401 && state.session !== undefined;
  if (lost) {
    changeMember(undefined);
    show('bad', 'Logged out: the session is gone. Please log in again.');
  } else if (error instanceof Refused) {
    show('bad', `${error.message[0].toUpperCase()}${error.message.slice(1)}.`);
  } else if (
    element('notice').hidden ||
    !['payment', 'unconfirmed'].includes(element('notice').dataset.reason)
  ) {
    show('lost-contact', `No connection to the server. ${next}`);
  }
}

/** Shows a notice. `kind` is good, bad, or the reason for a wait. */
function show(kind, text) {
  const notice = element('notice');
  notice.dataset.kind = ['good', 'bad'].includes(kind) ? kind : 'wait';
  notice.dataset.reason = kind;
  notice.textContent = text;
  notice.hidden = false;
}

/** Hides the notice, or with `kind` only a notice of that kind. */
function clear(kind) {
  const notice = element('notice');
  if (kind === undefined || notice.dataset.reason === kind) notice.hidden = true;
}

function render() {
  const loggedIn = state.session !== undefined;
  element('log-in-view').hidden = loggedIn;
  element('member-view').hidden = !loggedIn;
  element('who').hidden = !loggedIn;
  element('who-name').textContent = state.session?.email ?? '';
}

function renderSession({ instance, calls, since }) {
  element('login-instance').textContent = instance;
  element('calls').textContent = calls;
  element('since').dateTime = since;
  element('since').textContent = new Date(since).toLocaleTimeString();
}

function renderBalance({ instance, name, cents }) {
  element('who-name').textContent = name;
  element('balance').textContent = formatCents(cents);
  element('community-instance').textContent = instance;
}

function renderMembers(members) {
  names.clear();
  for (const { email, name } of members) names.set(email, name);
  const others = members.filter(({ email }) => email !== state.session?.email);
  const options = others.map(({ email, name }) =>
    Object.assign(document.createElement('option'), { value: email, label: name }),
  );
  element('members').replaceChildren(...options);
}

function renderTransfers(transfers) {
  element('no-transfers').hidden = transfers.length > 0;
  element('transfers').replaceChildren(...transfers.map(transferItem));
}

function transferItem({ from, to, cents, memo, at }) {
  const received = to === state.session?.email;
  const other = received ? from : to;
  const item = document.createElement('li');
  item.append(
    textElement('span', 'who', `${received ? 'from' : 'to'} ${names.get(other) ?? other}`),
    textElement('span', received ? 'cents in' : 'cents', `${received ? '+' : '\u2212'}${formatCents(cents)}`),
    textElement('span', 'memo', memo),
    Object.assign(
      textElement('time', '', new Date(at).toLocaleString([], { dateStyle: 'short', timeStyle: 'short' })),
      {
        dateTime: at,
      },
    ),
  );
  return item;
}

function textElement(tag, className, text) {
  return Object.assign(document.createElement(tag), { className, textContent: text });
}

function formatCents(cents) {
  return (cents / 100).toLocaleString(undefined, { minimumFractionDigits: 2, maximumFractionDigits: 2 });
}

/** Parses an amount such as `12`, `12.5` or `12,50` into cents, without floating point. */
function parseCents(text) {
  const [whole, fraction = ''] = text.trim().split(/[.,]/);
  return Number(whole) * 100 + Number(fraction.padEnd(2, '0'));
}

function randomKey() {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) =>
    byte.toString(16).padStart(2, '0'),
  ).join('');
}

function readSession() {
  return JSON.parse(sessionStorage.getItem('session') ?? 'null') ?? undefined;
}

function saveSession(session) {
  state.session = session;
  if (session === undefined) sessionStorage.removeItem('session');
  else sessionStorage.setItem('session', JSON.stringify(session));
}

/** Runs a control's action with the control disabled, and shows any error. */
async function act(control, work) {
  control.disabled = true;
  try {
    await work();
  } catch (error) {
    explain(error);
  } finally {
    control.disabled = false;
  }
}

function onSubmit(id, work) {
  element(id).addEventListener('submit', (event) => {
    event.preventDefault();
    const form = event.currentTarget;
    void act(form.querySelector('button'), () => work(form));
  });
}

onSubmit('log-in', (form) => logIn(form.email.value, form.password.value).then(() => form.reset()));
onSubmit('register', async (form) => {
  const { name, email, password } = Object.fromEntries(new FormData(form));
  const user = email.trim().toLowerCase();
  await request('POST', '/login/register', { body: { name, email: user, password }, user });
  await logIn(user, password);
  form.reset();
});
onSubmit('pay', pay);
element('pay').addEventListener('input', (event) => delete event.currentTarget.dataset.key);
element('log-out').addEventListener('click', (event) => void act(event.currentTarget, logOut));
for (const button of document.querySelectorAll('[data-demo]')) {
  button.addEventListener('click', () => {
    element('email').value = button.dataset.demo;
    element('password').value = 'holdfast';
    element('log-in').querySelector('button').focus();
  });
}
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) void refresh();
});
setInterval(() => {
  if (!document.hidden) void refresh();
}, REFRESH_MS);
render();
void refresh();
