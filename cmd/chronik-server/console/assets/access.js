import {badge, count, h, heading, listing, muted, searchBox, tabs, time} from './ui.js';

export function clientsPage(view) {
  return [heading('Clients', searchBox(view, 'Search clients')), listing(view, '/clients', [
    ['Client id', c => c.client_id || muted('none')],
    ['Software', c => c.software || muted('unknown')],
    ['Principal', c => c.principal, 'optional'],
    ['Address', c => c.address],
    ['Listener', c => c.listener, 'optional'],
    ['Node', c => c.node, 'number'],
    ['Connections', c => count(c.connections), 'number'],
  ], () => 'No clients to show.')];
}

const lists = new Map(Object.entries({
  users: [[
    ['Name', u => u.name],
    ['Credentials', u => u.mechanisms.map(m => badge(m))],
  ], () => 'No users. Create one with: chronik-server user create NAME'],
  acls: [[
    ['Principal', a => a.principal],
    ['Permission', a => badge(a.permission, a.permission.toLowerCase() === 'allow' ? 'ok' : 'critical')],
    ['Operation', a => a.operation],
    ['Resource', a => [muted(`${a.resourceType} `), a.name], 'wrap'],
    ['Pattern', a => a.patternType],
    ['Host', a => a.host],
  ], data => data.enforced ? 'No ACLs. Add one with: chronik-server acl add' :
    'ACLs are not enforced, so every client may do everything. Set authorizer.class.name to turn them on.'],
  quotas: [[
    ['Applies to', q => q.entity],
    ['Limits', q => Object.entries(q.values).map(([name, value]) => badge(`${name} ${count(value)}`)), 'wrap'],
  ], () => 'No quotas. Set one with: chronik-server quota set'],
  denials: [[
    ['Last', d => time(d.last), 'optional'],
    ['Principal', d => d.principal],
    ['Operation', d => [d.operation, h('div.muted.optional', `${d.api} on node ${d.node}`)]],
    ['Resource', d => [muted(`${d.resourceType} `), d.name], 'wrap'],
    ['Client', d => [d.clientId, h('div.muted', d.host)]],
    ['Reason', d => d.reason, 'wrap'],
    ['Count', d => count(d.count), 'number'],
  ], () => 'No request was denied recently.'],
}));

export function accessPage(view) {
  const tab = lists.has(view.query.tab) ? view.query.tab : 'users';
  return [
    heading('Access', searchBox(view, 'Search')),
    tabs('/access', {}, ['Users', 'ACLs', 'Quotas', 'Denials'], tab),
    listing(view, `/${tab}`, ...lists.get(tab)),
  ];
}
