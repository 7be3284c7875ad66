/**
 * The page's script. It inserts text only as text nodes, so nothing that a member wrote can become markup. Every
 * request carries the token and `x-user`, by which the router finds the login instance with the session.
 */
const REFRESH_MS = 4_000;
/** How many times a request is tried. */
const TRIES = { usual: 10, payment: 30 };
/** The longest pause between two tries. The maintenance page asks for minutes, but a member who waits wants to go on as soon as it ends. */
const LONGEST_PAUSE_MS = 2_000;
const MOST_CENTS = 100_000_000;

const element = (id) => document.getElementById(id);
const names = new Map();
/** `visit` is aborted and replaced at each login and logout, which cancels the former member's requests and their retries. */
const state = { session: readSession(), visit: new AbortController(), refreshing: undefined };
/** Tells the other tabs who has logged out. A duplicated tab has a copy of the token, and may be retrying a payment. */
const logOuts = new BroadcastChannel('log-outs');

class Refused extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** The server could not be reached, or could not take the request. Whether it has done anything is unknown. */
class Unavailable extends Error {
  constructor(message, pauseMs = 1_000) {
    super(message);
    this.pauseMs = Math.min(pauseMs, LONGEST_PAUSE_MS);
  }
}

/**
 * Returns the response's JSON, and retries while the server is unavailable. It throws `Refused` or `Unavailable`, or an
 * AbortError once the member has changed.
 */
async function request(method, path, { body, user, headers, ...how } = {}) {
  const { signal = state.visit.signal, tries = TRIES.usual, onRetry = showRetry } = how;
  const options = { method, signal, headers: { ...identity(user), ...headers } };
  if (body !== undefined) {
    options.body = JSON.stringify(body);
    options.headers['content-type'] = 'application/json';
  }
  for (let attempt = 1; ; attempt++) {
    try {
      const answer = await tryRequest(path, options);
      signal.throwIfAborted();
      return answer;
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof Unavailable) || attempt === tries) throw error;
      onRetry(error);
      await pause(error.pauseMs, signal);
    }
  }
}

async function tryRequest(path, options) {
  const lostConnection = () => {
    throw new Unavailable('No connection to the server.');
  };
  const response = await fetch(path, options).catch(lostConnection);
  if ([502, 503, 504].includes(response.status)) {
    const seconds = Number(response.headers.get('retry-after')) || 1;
    throw new Unavailable(`Not available at the moment (${response.status}).`, seconds * 1_000);
  }
  const isJson = response.headers.get('content-type')?.startsWith('application/json');
  const answer = isJson ? await response.json().catch(lostConnection) : {};
  if (response.ok) return answer;
  throw new Refused(response.status, answer.error ?? `the answer was ${response.status}`);
}

/** Ends early when the signal is aborted. */
async function pause(ms, signal) {
  const { promise, resolve } = Promise.withResolvers();
  setTimeout(() => resolve(), ms);
  signal.addEventListener('abort', resolve);
  await promise;
  signal.removeEventListener('abort', resolve);
}

/** Returns the headers that identify the logged-in member, or `user` before the login. */
function identity(user) {
  if (state.session === undefined) return { 'x-user': user };
  return { 'x-user': state.session.email, authorization: `Bearer ${state.session.token}` };
}

async function logIn(email, password) {
  const user = email.trim().toLowerCase();
  const { token } = await request('POST', '/login/session', { body: { email: user, password }, user });
  changeMember({ email: user, token });
  clear();
  void refresh();
}

/** The page does not wait for the server, which may be unavailable. */
function logOut() {
  const isUnconfirmed = isPaymentOpen();
  const afterVisit = { signal: new AbortController().signal, onRetry: () => undefined };
  // A session that cannot be ended expires by itself.
  request('DELETE', '/login/session', afterVisit).catch(() => undefined);
  changeMember(undefined);
  if (isUnconfirmed)
    show(
      'bad',
      'You are logged out. Your payment was not confirmed, and is not sent again. Check your transfers.',
    );
  else show('good', 'You are logged out.');
}

/** Cancels the former member's requests, and removes everything of theirs from the page. */
function changeMember(session) {
  state.visit.abort();
  state.visit = new AbortController();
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
    saveSession({ ...state.session, token: session.token });
    renderSession(session);
    const [balance, { transfers }, { members }] = await Promise.all([
      request('GET', '/balance'),
      request('GET', '/transfers'),
      request('GET', '/members'),
    ]);
    renderBalance(balance);
    renderMembers(members);
    renderTransfers(transfers);
    clear('unavailable');
  } catch (error) {
    if (error instanceof Unavailable) showRetry(error);
    else if (error.status === 401 || !isPaymentOpen()) explain(error);
  } finally {
    if (state.refreshing === visit) state.refreshing = undefined;
  }
}

async function pay(form) {
  const { to, amount, memo } = Object.fromEntries(new FormData(form));
  // The key stays until the form changes, so neither a retry nor pressing the button again pays twice.
  form.dataset.key ??= randomKey();
  const { key } = form.dataset;
  const body = { to: to.trim().toLowerCase(), cents: parseCents(amount), memo };
  if (body.cents < 1 || body.cents > MOST_CENTS)
    return show('bad', `The amount must be from ${formatCents(1)} to ${formatCents(MOST_CENTS)}.`);
  const what = `${formatCents(body.cents)} to ${names.get(body.to) ?? body.to}`;
  const isEdited = () => form.dataset.key !== key;
  show('payment', `Paying ${what}…`);
  try {
    await request('POST', '/transfers', {
      body,
      headers: { 'idempotency-key': key },
      tries: TRIES.payment,
      onRetry: ({ message }) => show('payment', `${message} The payment is sent when it is back.`),
    });
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    const next = isEdited() ? 'Check your transfers.' : 'Press Pay again: it will not be made twice.';
    return show('payment', `The payment of ${what} is not confirmed. ${next}`);
  }
  show('good', `Paid ${what}.`);
  void refresh();
  // What the member has typed meanwhile is the next payment.
  if (isEdited()) return;
  form.reset();
  delete form.dataset.key;
  form.to.focus();
}

/** Whether a payment is under way, or has ended without a confirmation. */
function isPaymentOpen() {
  const notice = element('notice');
  return !notice.hidden && notice.dataset.reason === 'payment';
}

function showRetry({ message }) {
  if (!isPaymentOpen()) show('unavailable', `${message} Retrying.`);
}

function explain(error) {
  if (error.name === 'AbortError') return;
  const isLost = error instanceof Refused && error.status === 401 && state.session !== undefined;
  if (isLost) {
    changeMember(undefined);
    show('bad', 'Logged out: the session is gone. Please log in again.');
  } else if (error instanceof Unavailable) show('unavailable', `${error.message} Please try again.`);
  else show('bad', `${error.message[0].toUpperCase()}${error.message.slice(1)}.`);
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
  element('calls-unit').textContent = calls === 1 ? 'call' : 'calls';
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
element('log-out').addEventListener('click', () => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A BroadcastChannel reaches only its own origin.
  logOuts.postMessage(state.session.email);
  logOut();
});
logOuts.addEventListener('message', ({ data: email }) => {
  if (email === state.session?.email) logOut();
});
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
