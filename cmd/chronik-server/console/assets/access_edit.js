// The dialogs that change users, groups, ACLs and quotas. They trim names: a pasted space is invisible, and would match nothing.

import {Failure, api, session} from './api.js';
import {revertNotice} from './configs.js';
import {ask, button, field, fill, h, input, modal, muted, notice, report, select, sentence, toast} from './ui.js';

async function change(view, text, ...request) {
  const result = await api(...request);
  toast(text);
  view.update({});
  fill(view.lastChange, revertNotice(result));
  if (result.warning) report(text, notice('warning', result.warning));
  return result;
}

/** Creates a user, or with a name sets that user's password. */
export function editUser(view, existing) {
  const own = existing === session.user, secret = {type: 'password', autocomplete: 'new-password', required: own};
  ask(existing ? `Set the password of ${existing}` : 'Create a user', existing ? 'Save' : 'Create', [
    existing ? h('p', `This ends ${own ? 'your' : 'their'} console sessions. Connected Kafka clients stay connected.`) :
      field('Name', input('name', {required: true})),
    field('Password', input('password', {...secret, placeholder: !own && 'Leave empty to generate one'})),
    field('Password again', input('again', secret)),
  ], async ({name: typed, password, again}) => {
    const name = existing ?? typed.trim();
    if (password !== again) throw new Failure('The passwords differ.');
    const result = await change(view, `Saved ${name}`, existing ? 'PATCH' : 'POST', '/users', {body: {name, password}});
    if (!result.password) return;
    const dialog = modal('', h('div.stack', h('h2', `Password of ${name}`), h('pre', result.password),
      muted('Copy it now. It is not shown again.'), h('div.bar.end', button('Close', () => dialog.close()))));
  });
}

export function deleteUser(view, name) {
  ask(`Delete ${name}`, 'Delete', h('p', 'This closes the user\'s connections and sessions. Their ACLs and groups stay.'),
    () => change(view, `Deleted ${name}`, 'DELETE', '/users', {query: {name}}), 'danger');
}

export function addMembers(view, group) {
  ask('Add users to a group', 'Add', [
    field('Group; it exists as soon as it has a member', input('group', {required: true, value: group, placeholder: 'payments'})),
    field('Users, one per line', h('textarea', {name: 'users', rows: 4, required: true})),
    h('p.muted', 'They get the rights and the Deny rules of the ACLs for ', h('code', 'Group:NAME'), ', also on open connections.'),
  ], values => change(view, 'Members added', 'POST', '/user-groups/add',
    {body: {group: values.group.trim(), users: values.users.split('\n').map(name => name.trim()).filter(Boolean)}}));
}

export function removeMember(view, {group, user}) {
  ask(`Remove ${user} from ${group}`, 'Remove',
    h('p', 'The group\'s ACLs stop applying to this user, its Deny rules too, unless their token names the group.'),
    () => change(view, 'Member removed', 'POST', '/user-groups/remove', {body: {group, users: [user]}}), 'danger');
}

const choice = (name, values) => select(name, values.map(v => [v, v]));

export function addACL(view) {
  const type = choice('resourceType', ['Topic', 'Group', 'TransactionalId', 'Cluster', 'DelegationToken', 'User']);
  const named = [field('Name, or * for all', input('name', {required: true})),
    field('Pattern', choice('patternType', ['Literal', 'Prefixed']))];
  const resource = h('div.stack', named);
  type.addEventListener('change', () => fill(resource, type.value !== 'Cluster' && named));
  ask('Add an ACL', 'Add', [
    field('Principal', input('principal', {required: true, placeholder: 'User:alice, Group:payments, or User:* for all'})),
    h('div.bar', field('Permission', choice('permission', ['Allow', 'Deny'])),
      field('Operation', choice('operation', ['Read', 'Write', 'Describe', 'Create', 'Delete', 'Alter', 'DescribeConfigs',
        'AlterConfigs', 'ClusterAction', 'IdempotentWrite', 'CreateTokens', 'DescribeTokens', 'All'])),
      field('Resource', type)),
    resource, field('From this address or CIDR range', input('host', {placeholder: 'Any'})),
  ], async values => {
    const body = {patternType: 'Literal', ...values, name: values.name?.trim() ?? 'kafka-cluster',
      principal: values.principal.trim().replace(/\s*:\s*/, ':'), host: values.host.trim() || '*'};
    const add = () => change(view, 'ACL added', 'POST', '/acls', {body});
    const {warnings} = await api('POST', '/acls/preview', {body});
    if (warnings.length === 0) return add();
    return () => ask('Add this Deny?', 'Add anyway',
      [h('p', aclText(body)), warnings.map(text => notice('warning', sentence(text)))], add, 'danger');
  });
}

export const aclText = a =>
  `${a.permission} ${a.principal} from ${a.host}: ${a.operation} on ${a.patternType} ${a.resourceType} ${a.name}`;

export function deleteACL(view, a) {
  ask('Delete this ACL?', 'Delete', [h('p', aclText(a)), a.principal.startsWith('Group:') && muted('This affects all members of the group.')],
    () => change(view, 'ACL deleted', 'POST', '/acls/delete', {body: a}), 'danger');
}

const clientLimits = {producer_byte_rate: 'Produced bytes per second', consumer_byte_rate: 'Consumed bytes per second',
  request_percentage: 'Percent of one core', controller_mutation_rate: 'Partitions created or deleted per second'};
const addressLimits = {connection_creation_rate: 'New connections per second'};
const partLabels = {user: 'User', 'client-id': 'Client id', ip: 'IP address'};

/** Edits a row of the list, or without one sets the quotas of any entity. */
export function editQuota(view, row) {
  const kind = select('kind', [['user', 'A user'], ['client-id', 'A client id'],
    ['user,client-id', 'A user with a client id'], ['ip', 'An IP address']]);
  const types = () => row ? Object.keys(row.parts) : kind.value.split(',');
  const limits = () => types().includes('ip') ? addressLimits : clientLimits;
  const part = type => {
    const name = input(type, {required: true});
    return [field(partLabels[type], name), h('label', input(`default-${type}`, {type: 'checkbox',
      onchange: event => { name.disabled = event.target.checked; }}), ' Each one without a quota of its own')];
  };
  const fields = h('div.stack');
  const draw = () => fill(fields, !row && types().map(part), Object.entries(limits()).map(([key, label]) =>
    field(label, input(key, {type: 'number', min: 0, step: 'any', placeholder: 'Not set', value: row?.values[key]}))));
  kind.addEventListener('change', draw);
  draw();
  ask(row ? `Quotas of ${row.entity}` : 'Set a quota', 'Save',
    [!row && field('Applies to', kind), fields, muted('Each node enforces a quota on its own.')], values => {
      const keys = Object.keys(limits());
      return change(view, 'Saved', 'PATCH', '/quotas', {body: {
        parts: row?.parts ?? Object.fromEntries(types().map(type => [type, values[type]?.trim() ?? null])),
        set: Object.fromEntries(keys.filter(key => values[key]).map(key => [key, Number(values[key])])),
        delete: keys.filter(key => !values[key] && row?.values[key])}});
    });
}

export function deleteQuota(view, {entity, parts, values}) {
  ask(`Delete the quotas of ${entity}`, 'Delete', h('p', 'Default quotas will apply, if there are any.'),
    () => change(view, 'Quotas deleted', 'PATCH', '/quotas', {body: {parts, delete: Object.keys(values)}}), 'danger');
}
