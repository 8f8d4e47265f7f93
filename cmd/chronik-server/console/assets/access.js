import {aclText, addACL, addMembers, deleteACL, deleteQuota, deleteUser, editQuota, editUser, removeMember} from './access_edit.js';
import {action, badge, count, h, heading, link, listing, muted, searchBox, tabs, timeColumn} from './ui.js';

export function clientsPage(view) {
  return [heading('Clients', searchBox(view, 'Search clients')), listing(view, '/clients', [
    ['Client id', c => c.client_id || muted('none'), '', 'client_id'],
    ['Software', c => c.software || muted('unknown'), '', 'software'],
    ['Principal', c => c.principal, 'optional', 'principal'],
    ['Address', c => c.address, '', 'address'],
    ['Listener', c => c.listener, 'optional', 'listener'],
    ['Node', c => c.node, 'number', 'node'],
    ['Connections', c => count(c.connections), 'number', 'connections'],
  ], () => 'No clients to show.')];
}

const rowActions = of => ['', row => h('div.bar.end.actions',
  Object.entries(of).map(([text, run]) => action(text, () => run(row), 'link')))];

const lists = view => new Map(Object.entries({
  users: [[
    ['Name', u => u.name, '', 'name'],
    ['Credentials', u => u.mechanisms.map(m => badge(m))],
    rowActions({'Set password': u => editUser(view, u.name), Delete: u => deleteUser(view, u.name)}),
  ], () => 'No users.'],
  groups: [[
    ['Group', m => m.group, 'wrap', 'group'],
    ['Member', m => m.user, 'wrap', 'user'],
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
    'ACLs are not enforced, so every client may do everything. Set authorizer.class.name to turn them on.'],
  quotas: [[
    ['Applies to', q => q.entity, '', 'entity'],
    ['Limits', q => Object.entries(q.values).map(([name, value]) => badge(`${name} ${count(value)}`)), 'wrap'],
    rowActions({Edit: q => editQuota(view, q), Delete: q => deleteQuota(view, q)}),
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
  quotas: ['Set quota', editQuota]};

export function accessPage(view) {
  const all = lists(view), tab = all.has(view.query.tab) ? view.query.tab : 'users';
  const [label, add] = additions[tab] ?? [];
  return [
    heading('Access', searchBox(view, 'Search'), add && action(label, () => add(view), 'primary')),
    tabs('/access', {}, ['Users', 'Groups', 'ACLs', 'Quotas', 'Denials'], tab),
    listing(view, tab === 'groups' ? '/user-groups' : `/${tab}`, ...all.get(tab)),
  ];
}
