// Routing and login. All state of a page is in the fragment of its address, so links can be shared.

import {api, session, setLogin, withQuery} from './api.js';
import {accessPage, clientsPage} from './access.js';
import {autopilotPage} from './autopilot.js';
import {backupsPage} from './backups.js';
import {deletedPage} from './deleted.js';
import {groupPage, groupsPage} from './groups.js';
import {insidePage} from './inside.js';
import {linkPage, linksPage} from './links.js';
import {memberPage} from './member.js';
import {nodePage} from './node.js';
import {beginOIDC, finishOIDC} from './oidc.js';
import {overviewPage} from './overview.js';
import {loadRights, may} from './rights.js';
import {subjectPage, subjectsPage} from './schemas.js';
import {tasksPage} from './tasks.js';
import {topicPage, topicsPage} from './topics.js';
import {trafficPage} from './traffic.js';
import {transactionsPage} from './transactions.js';
import {badge, button, empty, failure, field, fill, form, h, heading, input, isTyping, link, muted, notice, redraw, toast}
  from './ui.js';

const sections = {Overview: '/', Topics: '/topics', Schemas: '/subjects', Groups: '/groups', Transactions: '/transactions',
  Clients: '/clients', Access: '/access', Backups: '/backups', Links: '/links', Autopilot: '/autopilot', Tasks: '/tasks',
  Traffic: '/traffic', Inside: '/inside'};
// A section needs Describe on one of these; by default on the cluster.
const sectionScopes = {Topics: ['some_topic', 'cluster'], Schemas: ['some_topic'], Groups: ['some_group', 'cluster'],
  Transactions: ['some_transaction']};
const usable = name => name === 'Overview' || (sectionScopes[name] ?? ['cluster']).some(scope => may('DESCRIBE', scope)) ||
  (name === 'Access' && may('DESCRIBE_CONFIGS'));
const pages = new Map([
  ['/', ['Overview', view => may('DESCRIBE') ? overviewPage(view) : memberPage(view)]],
  ['/me', ['Overview', memberPage]],
  ['/node', ['Overview', nodePage]],
  ['/topics', ['Topics', topicsPage]],
  ['/topic', ['Topics', topicPage]],
  ['/deleted', ['Topics', deletedPage]],
  ['/subjects', ['Schemas', subjectsPage]],
  ['/subject', ['Schemas', subjectPage]],
  ['/groups', ['Groups', groupsPage]],
  ['/group', ['Groups', groupPage]],
  ['/transactions', ['Transactions', transactionsPage]],
  ['/clients', ['Clients', clientsPage]],
  ['/access', ['Access', accessPage]],
  ['/backups', ['Backups', backupsPage]],
  ['/links', ['Links', linksPage]],
  ['/link', ['Links', linkPage]],
  ['/autopilot', ['Autopilot', autopilotPage]],
  ['/tasks', ['Tasks', tasksPage]],
  ['/traffic', ['Traffic', trafficPage]],
  ['/inside', ['Inside', insidePage]],
]);
const notFound = () => [heading('Not found'), empty('There is no such page. ', link('/', {}, 'Go to the overview'))];

const main = document.querySelector('main');
const loginProblem = h('div.stack'), showLoginProblem = error => fill(loginProblem, failure(error));
let open;

function loginPage() {
  const [password, token, oidc] = ['password', 'token', 'oidc'].map(method => session.login_methods.includes(method));
  if (!password && !token) {
    return h('div.card.login.stack', heading('No way to log in'),
      h('p', 'The console acts as a Kafka client with your password or OAuth token, and no listener of this node ' +
        'takes either. It cannot act with your client certificate or Kerberos ticket.'),
      h('p', 'Add a SASL listener with SCRAM-SHA-512 to each node, and create a user with ',
        h('code', 'chronik-server user'), '. ', h('code', 'chronik-server help console'), ' has the details.'));
  }
  const exposed = !isSecureContext &&
    notice('warning', 'This connection is not encrypted, so the network can read what you enter. See --metrics-tls.');
  return h('div.card.login', form([
    heading('Log in'), exposed, loginProblem,
    oidc && button('Log in with single sign-on', () => beginOIDC().catch(showLoginProblem), 'primary'),
    password && [muted(`${oidc ? 'Or use' : 'Use'} the name and password of a Kafka user.`),
      field('User', input('user', {required: !token, autocomplete: 'username'})),
      field('Password', input('password', {required: !token, type: 'password', autocomplete: 'current-password'}))],
    token && [muted(`${password || oidc ? 'Or paste' : 'Paste'} an access token from your identity provider.`),
      field('OAuth token', input('oauth_token', {required: !password, type: 'password'}))],
  ], h(oidc ? 'button' : 'button.primary', {type: 'submit'}, 'Log in'), async body => {
    setLogin(await api('POST', '/session', {body}));
    await start();
  }));
}

async function logOut() {
  await api('DELETE', '/session').catch(error => fill(loginProblem, notice('warning',
    `This browser is logged out, but the session stays valid until it has been idle for half an hour: ${error.message}`)));
  setLogin(null);
  toast('');
  await start();
}

async function show() {
  open?.abort();
  open = new AbortController();
  document.querySelectorAll('dialog').forEach(dialog => dialog.close());
  let address = location.hash;
  const [path, search] = (address.slice(1) || '/').split(/\?(.*)/s);
  const [section, page] = pages.get(path) ?? ['', notFound];
  const locked = session.login_required && !session.user;
  const {signal} = open, query = Object.fromEntries(new URLSearchParams(search));
  if (session.restricted && !locked) {
    fill(main, empty('Loading…'));
    await loadRights({'/topic': {topic: query.name}, '/subject': {subject: query.name}, '/group': {group: query.id}}[path], signal);
    if (signal.aborted) return;
  }
  redraw(document.querySelector('header nav'), !locked && Object.entries(sections).filter(([name]) => usable(name)).map(([name, to]) =>
    h('a', {href: `#${to}`, 'aria-current': name === section && 'page'}, name)));
  const current = document.querySelector('header nav [aria-current]'); // on a phone, the sections scroll
  current?.parentNode.scrollTo(current.offsetLeft - innerWidth / 3, 0);
  if (!locked) fill(loginProblem);
  fill(document.getElementById('cluster'), session.cluster_name || null).title = session.cluster_name;
  fill(document.getElementById('account'), session.read_only && badge('Read-only'),
    !locked && session.local && badge('Session on this node only', 'warning'),
    session.user !== '' && [session.restricted ? link('/me', {}, session.user) : muted(session.user),
      button('Log out', logOut, 'link')]);
  const view = {
    signal, query, onUpdate: [],
    /** Changes the address and repeats the page's requests, without building the page again. */
    update(change) {
      if (signal.aborted || location.hash !== address) return; // the address changes before hashchange fires
      history.replaceState(null, '', `#${withQuery(path, Object.assign(view.query, change))}`);
      address = location.hash;
      view.onUpdate.forEach(f => f());
    },
  };
  fill(main, locked ? loginPage() : page(view));
  (locked && main.querySelector('input') || main).focus({preventScroll: true});
}

async function start() {
  try {
    Object.assign(session, await api('GET', '/session'));
  } catch (error) {
    fill(main, failure(error), h('div', button('Try again', start)));
    return;
  }
  show();
}

addEventListener('hashchange', () => {
  show();
  scrollTo(0, 0);
});
addEventListener('keydown', event => {
  const search = main.querySelector('input[type=search]');
  if (event.key !== '/' || !search || isTyping(event) || document.querySelector('dialog[open]')) return;
  event.preventDefault();
  search.focus();
  search.select();
});
addEventListener('click', event => document.querySelectorAll('.menu[open]').forEach(menu => {
  menu.open = menu.contains(event.target);
}));
addEventListener('logged-out', () => {
  Object.assign(session, {login_required: true, user: ''});
  setLogin(null);
  show();
});
finishOIDC().catch(showLoginProblem).then(start);
