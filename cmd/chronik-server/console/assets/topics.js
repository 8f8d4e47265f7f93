import {Failure, api, topicPath} from './api.js';
import {consumersTab} from './groups.js';
import {recordsTab} from './records.js';
import {schemasTab} from './schemas.js';
import {tableTab} from './tables.js';
import {action, ask, badge, bytes, card, count, empty, field, go, h, heading, input, link, listQuery, live, muted,
  pager, pairs, plural, rate, searchBox, table, tabs, toast, topicLink} from './ui.js';

function createTopic() {
  const number = name => input(name, {type: 'number', min: 1, placeholder: 'The cluster\'s default'});
  ask('Create a topic', 'Create', [
    field('Name', input('name', {required: true})),
    field('Partitions', number('partitions')),
    field('Replication factor', number('replicas')),
    field('Configs, one NAME=VALUE per line', h('textarea', {name: 'configs', rows: 3})),
  ], async ({name, partitions, replicas, configs}) => {
    await api('POST', '/topics', {body: {name, partitions: Number(partitions), replication_factor: Number(replicas),
      configs: Object.fromEntries(pairs(configs))}});
    toast(`Created ${name}`);
    go('/topic', {name});
  });
}

/** Returns bytes per second from two readings of the nodes' counters, or null. */
function rateOf(now, before = []) {
  let total = null;
  for (const n of now) {
    const b = before.find(x => x.node === n.node && x.time_ms < n.time_ms && x.bytes <= n.bytes);
    if (!b) return null;
    total += (n.bytes - b.bytes) * 1000 / (n.time_ms - b.time_ms);
  }
  return total;
}

function topicState(t) {
  if (t.offline) return badge(`${t.offline} without a leader`, 'critical');
  return t.under_replicated ? badge(`${t.under_replicated} under-replicated`, 'warning') : badge('healthy', 'ok');
}

export function topicsPage(view) {
  let previous = new Map();
  const internal = h('label', input('internal', {type: 'checkbox', checked: view.query.internal === 'true',
    onchange: event => view.update({internal: event.target.checked ? 'true' : '', page: ''})}), ' Internal topics');
  const query = () => ({q: view.query.q, internal: view.query.internal, ...listQuery(view)});
  return [
    heading('Topics', internal, searchBox(view, 'Search topics'), action('Create topic', createTopic, 'primary')),
    live(view, '/topics', query, data => {
      const list = table([
        ['Name', t => [topicLink(t.name), ' ', t.internal && badge('internal'), t.mirror && badge(t.mirror.state)], '', 'name'],
        ['State', topicState],
        ['Partitions', t => count(t.partition_count), 'number.optional', 'partition_count'],
        ['Replicas', t => t.replication_factor, 'number.optional', 'replication_factor'],
        ['Size', t => bytes(t.size_bytes), 'number', 'size_bytes'],
        ['Produced', t => rate(rateOf(t.received, previous.get(t.name))), 'number'],
      ], data.items, view.query.q ? 'No topic matches the search.' : 'No topics yet. Create one, or start a producer.',
      view);
      previous = new Map(data.items.map(t => [t.name, t.received]));
      return card(null, list, pager(view, data));
    }),
  ];
}

function replicaBadges(p) {
  const end = node => p.states.find(s => s.node === node)?.log_end;
  return p.replicas.map(node => {
    const lag = end(p.leader) - end(node), synced = p.in_sync.includes(node);
    return badge([node, !synced && ' · out of sync', lag > 0 && ` · ${count(lag)} behind`], synced ? 'ok' : 'warning');
  });
}

function partitionsTab(view, name) {
  return live(view, `${topicPath(name)}/partitions`, () => listQuery(view), data => card(null, table([
    ['Partition', p => link('/topic', {name, partition: p.partition}, p.partition), '', 'partition'],
    ['Leader', p => p.leader < 0 ? badge('none', 'critical') : `node ${p.leader}`, '', 'leader'],
    ['Replicas', replicaBadges],
    ['Start offset', p => count(p.start_offset), 'number.optional', 'start_offset'],
    ['End offset', p => count(p.end_offset), 'number', 'end_offset'],
    ['Size', p => bytes(p.size_bytes), 'number.optional', 'size_bytes'],
    ['Raft', p => link('/inside', {topic: name, partition: p.partition}, 'Inspect')],
  ], data.items, '', view), pager(view, data)));
}

function configsTab(view, name) {
  const path = `${topicPath(name)}/configs`, own = c => c.source === 'topic';
  const change = async body => {
    await api('PATCH', path, {body});
    toast('Saved');
    view.update({});
  };
  const edit = c => ask(`Set ${c.name}`, 'Save', field('Value', input('value', {value: c.value})),
    ({value}) => change({set: {[c.name]: value}}));
  const reset = c => ask(`Reset ${c.name}`, 'Reset', h('p', 'The topic will use the cluster\'s value again.'),
    () => change({delete: [c.name]}));
  return live(view, path, () => ({}), ({configs}) => card(null, table([
    ['Name', c => c.name.split(/(?<=\.)/).map(part => [part, h('wbr')]), 'wrap'],
    ['Value', c => c.value ? h('code', c.value) : muted(c.sensitive ? 'hidden' : 'empty'), 'wrap'],
    ['Source', c => own(c) ? badge('topic', 'ok') : muted(c.source), 'optional'],
    ['', c => !c.read_only && h('div.bar.end', own(c) && action('Reset', () => reset(c), 'link'),
      action('Edit', () => edit(c), 'link'))],
  ], configs.toSorted((a, b) => own(b) - own(a)))), 30000);
}

function addPartitions(view, name) {
  ask(`Add partitions to ${name}`, 'Add', [
    h('p', 'Keys will map to other partitions than before. Partitions cannot be removed.'),
    field('Partitions to add', input('add', {type: 'number', min: 1, value: 1, required: true})),
  ], async ({add}) => {
    const result = await api('POST', `${topicPath(name)}/partitions`, {body: {add: Number(add)}});
    toast(`${name} has ${plural(result.partition_count, 'partition')}`);
    view.reload();
  });
}

function deleteTopic(name) {
  ask(`Delete ${name}`, 'Delete', [
    h('p', 'This deletes the topic and all its records. It cannot be undone. The files of its Iceberg table, ' +
      'if it has one, stay.'),
    field('Type the topic\'s name to confirm', input('confirm', {required: true})),
  ], async ({confirm}) => {
    if (confirm !== name) throw new Failure('That is not the topic\'s name.');
    await api('DELETE', topicPath(name));
    toast(`Deleted ${name}`);
    go('/topics');
  }, 'danger');
}

export function topicPage(view) {
  const {name, tab = 'records'} = view.query;
  if (!/^(?!\.\.?$)[\w.-]+$/.test(name ?? '')) return [heading('Topic'), empty('This is not a valid topic name.')];
  const content = new Map([['partitions', partitionsTab], ['consumers', consumersTab], ['schemas', schemasTab],
    ['table', tableTab], ['configs', configsTab]]).get(tab) ?? recordsTab;
  return [
    heading(name, action('Add partitions', () => addPartitions(view, name)),
      action('Delete topic', () => deleteTopic(name), 'danger')),
    tabs('/topic', {name}, ['Records', 'Partitions', 'Consumers', 'Schemas', 'Table', 'Configs'], tab),
    content(view, name),
  ];
}
