import {aclText, addACL, addMembers, deleteACL, deleteQuota, deleteUser, editQuota, editUser, removeMember} from './access_edit.js';
import {quotaText, ruleName} from './member.js';
import {may} from './rights.js';
import {action, badge, count, go, h, heading, input, link, listing, muted, plural, searchBox, tabs, timeColumn} from './ui.js';

export function clientsPage(view) {
  return [heading('Clients', searchBox(view, 'Search clients')), listing(view, '/clients', [
    ['Client id', c => c.client_id || muted('none'), '', 'client_id'],
    ['Software', c => c.software || muted('unknown'), '', 'software'],
    ['Principal', c => c.principal, 'optional', 'principal'],
    ['Address', c => c.address, '', 'address'],
    // The default listener keeps the name PLAINTEXT after `cluster secure`.
    ['Listener', c => c.listener === 'PLAINTEXT' ? muted('default') : c.listener, 'optional', 'listener'],
    ['Protocol', c => c.protocol || muted('unknown'), 'optional', 'protocol'],
    ['Node', c => c.node, 'number', 'node'],
    ['Connections', c => count(c.connections), 'number', 'connections'],
  ], () => 'No clients to show.')];
}

const rowActions = (of, right = 'ALTER') => ['', row => may(right) && h('div.bar.end.actions',
  Object.entries(of).map(([text, run]) => action(text, () => run(row), 'link')))];

const rightsLink = (user, text = user) => link('/access', {tab: 'acls', user}, text);

const searchHint = q => !!q && !q.startsWith('Group:') &&
  h('div.muted', 'A search omits what a user gets through groups. See ', rightsLink(q, `all rights of the user ${q}`), '.');

function grant(g) {
  const shown = g.members.slice(0, 12), all = text => link('/access', {tab: 'groups', q: g.group}, text);
  return h('div', badge(g.role), !g.own && [muted('group '), all(g.group), ': '], shown.map((user, i) => [i > 0 && ', ', rightsLink(user)]),
    shown.length === 0 && muted('no stored members'),
    shown.length < g.members.length && [' and ', all(`${count(g.members.length - shown.length)} more`)]);
}

const lists = view => new Map(Object.entries({
  teams: [[
    ['Prefix', t => [link('/topics', {q: t.prefix}, t.prefix),
      h('div.muted', `${plural(t.topic_count, 'topic')}, ${plural(t.partition_count, 'partition')}`),
      t.dead_letters !== '' && h('div.muted', `Dead letters: ${t.dead_letters}*`),
      t.subjects.length > 0 && h('div.muted', `Subjects: ${t.subjects.join('*, ')}*`)], 'wrap', 'prefix'],
    ['Members', t => t.grants.map(grant), 'wrap'],
    ['Team rules', t => t.rules.map(r => h('div', `${ruleName(r.config)}: ${r.limit}`, r.prefix !== t.prefix && muted(` for ${r.prefix}*`)))],
    ['Quota of each member', t => Object.keys(t.quota).length === 0 ? muted('none in common') :
      Object.entries(t.quota).map(limit => h('div', quotaText(...limit)))],
  ], () => 'No teams.', () => h('div.muted', 'A team is a name prefix on which groups of users have roles. To set one up, see ',
    h('code', 'chronik-server help teams'), '.')],
  users: [[
    ['Name', u => u.name, '', 'name'],
    ['Credentials', u => u.mechanisms.map(m => badge(m))],
    ['', u => rightsLink(u.name, 'Rights')],
    rowActions({'Set password': u => editUser(view, u.name), Delete: u => deleteUser(view, u.name)}),
  ], () => 'No users.'],
  groups: [[
    ['Group', m => m.group, 'wrap', 'group'],
    ['Member', m => rightsLink(m.user), 'wrap', 'user'],
    ['', m => link('/access', {tab: 'acls', q: `Group:${m.group}`}, 'Its ACLs'), 'optional'],
    rowActions({'Add more': m => addMembers(view, m.group), Remove: m => removeMember(view, m)}),
  ], data => data.supported ? ['No members are stored. An ACL for ', h('code', 'Group:NAME'), ' applies to all members of that group.'] :
    ['Groups of users need feature level 6. See ', h('code', 'chronik-server help upgrades'), '.'],
  data => data.from_tokens && muted('The tokens of OAuth and single sign-on name further members, who cannot be listed.')],
  acls: [[
    ['Principal', a => a.principal, '', 'principal'],
    ['Permission', a => badge(a.permission, a.permission.toLowerCase() === 'allow' ? 'ok' : 'critical'), '', 'permission'],
    ['Operation', a => a.operation, '', 'operation'],
    ['Resource', a => [muted(`${a.resourceType} `), a.name], 'wrap', 'name'],
    ['Pattern', a => a.patternType, '', 'patternType'],
    ['Host', a => a.host, '', 'host'],
    rowActions({Delete: a => deleteACL(view, a)}),
  ], data => data.enforced ? 'No ACLs.' :
    'ACLs are not enforced, so every client may do everything. Set authorizer.class.name to turn them on.',
  data => !view.query.user ? searchHint(view.query.q) :
    muted(`These ACLs name ${view.query.user}, their stored groups, or all users. Super users need none.` +
    `${data.from_tokens ? ' An OAuth token can add groups, which only its owner sees, on the overview or with user whoami.' : ''}`),
  {user: view.query.user}],
  quotas: [[
    ['Applies to', q => q.entity, '', 'entity'],
    ['Limits', q => Object.entries(q.values).map(([name, value]) => badge(`${name} ${count(value)}`)), 'wrap'],
    rowActions({Edit: q => editQuota(view, q), Delete: q => deleteQuota(view, q)}, 'ALTER_CONFIGS'),
  ], () => 'No quotas.'],
  denials: [[
    timeColumn('Last', d => d.last, 'optional', 'last'),
    ['Principal', d => d.principal, '', 'principal'],
    ['Operation', d => [d.operation, h('div.muted.optional', `${d.api} on node ${d.node}`)], '', 'operation'],
    ['Resource', d => [muted(`${d.resourceType} `), d.name], 'wrap', 'name'],
    ['Client', d => [d.clientId, h('div.muted', d.host)], '', 'clientId'],
    ['Reason', d => [d.reason, d.rule && h('div.muted', aclText(d.rule))], 'wrap'],
    ['Count', d => count(d.count), 'number', 'count'],
  ], () => 'No request was denied recently.'],
}));

const additions = {users: ['Create user', editUser], groups: ['Add members', addMembers], acls: ['Add ACL', addACL],
  quotas: ['Set quota', editQuota, 'ALTER_CONFIGS']};

export function accessPage(view) {
  const all = lists(view), tab = all.has(view.query.tab) ? view.query.tab : may('DESCRIBE') ? 'users' : 'quotas';
  const [label, add, right = 'ALTER'] = additions[tab] ?? [];
  const ofUser = tab === 'acls' && input('of_user', {placeholder: 'Rights of a user', 'aria-label': 'Rights of a user',
    value: view.query.user, onchange: event => go('/access', {tab, user: event.target.value.trim()})});
  view.lastChange = h('div.stack'); // the dialogs say here how to revert
  return [
    heading('Access', ofUser, searchBox(view, 'Search'), add && may(right) && action(label, () => add(view), 'primary')),
    tabs('/access', {}, [...may('DESCRIBE') ? ['Users', may('DESCRIBE_CONFIGS') && 'Teams', 'Groups', 'ACLs'] : [],
      may('DESCRIBE_CONFIGS') && 'Quotas', may('ALTER') && 'Denials'], tab),
    view.lastChange, listing(view, tab === 'groups' ? '/user-groups' : `/${tab}`, ...all.get(tab)),
  ];
}
