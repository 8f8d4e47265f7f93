import {Failure, api, topicPath} from './api.js';
import {configList} from './configs.js';
import {consumersTab} from './groups.js';
import {recordsTab} from './records.js';
import {may} from './rights.js';
import {schemasTab} from './schemas.js';
import {tableTab} from './tables.js';
import {action, ask, askByName, badge, bytes, card, count, empty, field, fill, go, h, heading, input, link, listQuery, live,
  menu, muted, notice, pager, pairs, planTable, plural, positionFields, positionOf, rate, rateOf, report, searchBox, sentence, sum,
  table, tabs, timeColumn, toast, topicLink} from './ui.js';

function createTopic() {
  const number = name => input(name, {type: 'number', min: 1, placeholder: 'The cluster\'s default'});
  ask('Create a topic', 'Create', [
    field('Name', input('name', {required: true})),
    field('Partitions', number('partitions')),
    field('Replication factor', number('replicas')),
    field('Configs, one NAME=VALUE per line', h('textarea', {name: 'configs', rows: 3, placeholder: 'retention.ms=7d'})),
  ], async ({name, partitions, replicas, configs}) => {
    await api('POST', '/topics', {body: {name, partitions: Number(partitions), replication_factor: Number(replicas),
      configs: Object.fromEntries(pairs(configs))}});
    toast(`Created ${name}`);
    return () => go('/topic', {name});
  });
}

function topicState(t) {
  if (t.offline) return badge(`${t.offline} without a leader`, 'critical');
  return t.under_replicated ? badge(`${t.under_replicated} under-replicated`, 'warning') : badge('healthy', 'ok');
}

export const createButton = () => (may('CREATE') || may('CREATE', 'some_topic')) && action('Create topic', createTopic, 'primary');

/** Returns a function that draws a table of topics, with their rates since its previous call. */
export function topicTable(view) {
  let previous = new Map();
  return (topics, whenEmpty) => {
    const element = table([
      ['Name', t => [topicLink(t.name), ' ', t.internal && badge('internal'), t.mirror && badge(`mirror: ${t.mirror.state}`)], 'wrap', 'name'],
      ['State', topicState],
      ['Partitions', t => count(t.partition_count), 'number.optional', 'partition_count'],
      ['Replicas', t => t.replication_factor, 'number.optional', 'replication_factor'],
      ['Records', t => [count(t.records), t.waiting && h('div.muted', `${count(t.waiting)} not due yet`)],
        'number.optional', 'records'],
      ['Size', t => bytes(t.size_bytes), 'number', 'size_bytes'],
      ['Produced', t => rate(rateOf(t.received, previous.get(t.name))), 'number'],
    ], topics, whenEmpty, view);
    previous = new Map(topics.map(t => [t.name, t.received]));
    return element;
  };
}

export function topicsPage(view) {
  const topics = topicTable(view);
  const none = createButton() || may('DESCRIBE') ? 'No topics yet. Create one, or start a producer.' : 'There is no topic that you may see.';
  const internal = h('label', input('internal', {type: 'checkbox', checked: view.query.internal === 'true',
    onchange: event => view.update({internal: event.target.checked ? 'true' : '', page: ''})}), ' Internal topics');
  const query = () => ({q: view.query.q, internal: view.query.internal, ...listQuery(view)});
  return [
    heading('Topics', may('DELETE', 'some_topic') && link('/deleted', {}, 'Deleted topics'), may('DESCRIBE') && internal,
      searchBox(view, 'Search topics'), createButton()),
    live(view, '/topics', query,
      data => card(null, topics(data.items, view.query.q ? 'No topic matches the search.' : none), pager(view, data))),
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
    ['Records', p => count(p.end_offset < 0 ? -1 : p.end_offset - p.start_offset), 'number.optional'],
    ['Size', p => bytes(p.size_bytes), 'number.optional', 'size_bytes'],
    ...may('DESCRIBE') ? [['Raft', p => link('/inside', {topic: name, partition: p.partition}, 'Inspect')]] : [],
  ], data.items, '', view), pager(view, data)));
}

const expired = problem => problem.cause === 'EXPIRED_ON_ARRIVAL';

function problemsTab(view, name) {
  return live(view, `${topicPath(name)}/problems`, () => listQuery(view), data => card('Refused and expired records in the last 24 hours (a node forgets them when it restarts)',
    table([
      ['Cause', p => badge(p.cause, expired(p) ? 'warning' : 'critical'), '', 'cause'],
      ['Producer', p => [h('div', p.client_id), p.host ? muted(`${p.principal} at ${p.host}`) : null], 'wrap', 'client_id'],
      ['Records', p => count(p.records), 'number', 'records'],
      timeColumn('Last seen', p => p.last_ms, 'optional', 'last_ms'),
      ['Reason', p => p.reason, 'wrap'],
    ], data.items, data.missing.length > 0 ? 'None on the nodes that answered.' : 'None listed. A node forgets them when it restarts.', view),
    pager(view, data),
    data.unlisted_records > 0 && h('div.pager', muted(`${plural(data.unlisted_records, 'earlier record')} no longer listed`))));
}

/** Points to the tab of problems, if the last hour had any. That tab reports a failure to read them. */
function problemNotice(view, name) {
  const element = h('div.stack');
  api('GET', `${topicPath(name)}/problems`, {signal: view.signal}).then(({items: [last]}) => fill(element,
    last?.last_ms > Date.now() - 3600e3 && notice('warning',
      expired(last) ? 'Records have arrived that are older than the retention. ' : `Records were refused with ${last.cause}. `,
      link('/topic', {name, tab: 'problems'}, 'See the producers and reasons'), '.')), () => {});
  return element;
}

const configsTab = (view, name) =>
  configList(view, {topic: {label: 'The topic', path: `${topicPath(name)}/configs`}}, {descriptions: true});

function addPartitions(view, name) {
  ask(`Add partitions to ${name}`, 'Add', [
    h('p', 'Keys will map to other partitions than before, which can break stateful Kafka Streams applications. Partitions cannot be removed.'),
    field('Partitions to add', input('add', {type: 'number', min: 1, value: 1, required: true})),
  ], async ({add}) => {
    const result = await api('POST', `${topicPath(name)}/partitions`, {body: {add: Number(add)}});
    toast(`${name} has ${plural(result.partition_count, 'partition')}`);
    view.update({});
    if (result.warning) report('Partitions added', notice('warning', sentence(result.warning)));
  });
}

const describe = name => api('GET', topicPath(name)).catch(() => ({records: -1}));

function deleteTopic(name) {
  const amount = h('b'), outlook = h('div.stack', muted('Checking who reads it, and whether this can be undone…'));
  api('GET', `${topicPath(name)}/deletion`)
    .catch(error => ({notes: [`it is unknown whether this can be undone: ${error.message.replace(/\.$/, '')}`], kept: []}))
    .then(({notes, kept}) => fill(outlook,
      notes.map(note => notice(kept.length > 0 && !note.startsWith('warning') ? 'ok' : 'warning', sentence(note)))));
  describe(name).then(t => fill(amount, t.records > 0 && ` It has about ${plural(t.records, 'record')}.`,
    t.waiting && ` It has ${plural(t.waiting, 'record')} not due yet.`,
    t.mirror && ' While its link exists, what the source still has is copied anew.'));
  askByName(`Delete ${name}`, 'Delete', 'topic', name,
    [h('p', 'This deletes the topic and all its records. The files of its Iceberg table, if it has one, stay.', amount), outlook],
    async () => {
      await api('DELETE', topicPath(name));
      toast(`Deleted ${name}`);
      return () => go('/topics');
    });
}

function deleteRecords(view, name) {
  const path = `${topicPath(name)}/trim`, amount = c => Math.max(0, c.new - c.current);
  ask(`Delete records of ${name}`, 'Show plan', [
    positionFields('Delete', [['end', 'All records'], ['offset', 'Those before an offset'], ['time', 'Those before a time']]),
    field('Partition', input('partition', {type: 'number', min: 0, placeholder: 'All', value: view.query.partition})),
    h('label', input('cancel_waiting', {type: 'checkbox', value: 'true'}), ' Also cancel delayed records that are not due yet'),
  ], async ({partition, cancel_waiting, ...position}) => {
    const plan = await api('GET', path, {query: {to: positionOf(position), partition, cancel_waiting}});
    const total = sum(plan.changes, amount);
    const kept = [plan.kept > 0 && `${plural(plan.kept, 'record')} not due yet will stay and be delivered, unless you cancel them.`,
      plan.undated > 0 && `${plural(plan.undated, 'record')} will stay, from the first without a timestamp on.`].filter(Boolean).join(' ');
    if (total === 0 && kept) throw new Failure(kept);
    if (total === 0) return toast('There are no such records');
    return () => askByName(`Delete up to ${plural(total, 'record')} of ${name}?`, 'Delete', 'topic', name, [
      h('p', plan.bytes > 0 && `That is about ${bytes(plan.bytes)}. `, 'This cannot be undone. Records that are written from now on stay.'),
      kept && notice('warning', kept),
      plan.cancelled > 0 && notice('warning', `${plural(plan.cancelled, 'record')} not due yet will never be delivered.`),
      planTable([['Partition', c => c.partition, 'number'], ['Start offset', c => count(c.current), 'number'],
        ['New start', c => count(c.new), 'number'], ['Deleted', c => h('b', count(amount(c))), 'number']], plan.changes),
    ], async () => {
      await api('POST', path, {body: plan});
      toast('Records deleted');
      view.update({});
    });
  });
}

/** Describes how long records stay. value(name) returns a config. */
function retention(value) {
  if (!value('cleanup.policy').value?.includes('delete')) return 'no limit';
  const [age, size] = [value('retention.ms'), value('retention.bytes')];
  if (age.value == null || size.value == null) return null;
  const limits = [age.value >= 0 && (age.readable ?? `${age.value} ms`),
    size.value >= 0 && `${size.readable ?? bytes(Number(size.value))} per partition`];
  return limits.filter(Boolean).join(' or ') || 'no limit';
}

/** The figures below a topic's name. Each needs its own right, so each may be unknown. */
function topicFacts(view, name) {
  const element = h('div.facts'), {signal} = view;
  let topic, configs;
  const draw = () => {
    const value = key => configs?.find(c => c.name === key) ?? {}, delay = value('delivery.delay.ms');
    const facts = {Size: topic?.size_bytes >= 0 ? bytes(topic.size_bytes) : null, Retention: configs && retention(value),
      Policy: configs && (value('cleanup.policy').value || 'none'),
      Delay: configs && (delay.value > 0 ? delay.readable ?? `${delay.value} ms` : 'none')};
    fill(element, Object.entries(facts).map(([label, text]) => h('span', muted(`${label} `), text ?? '–')));
  };
  const read = (path, query, keep) => api('GET', topicPath(name) + path, {query, signal}).then(keep, () => keep({})).then(draw);
  const refresh = () => {
    read('', {size: true}, t => { topic = t; });
    if (may('DESCRIBE_CONFIGS', 'topic')) read('/configs', {}, data => { ({configs} = data); });
  };
  view.onUpdate.push(refresh);
  refresh();
  draw();
  return element;
}

export function topicPage(view) {
  const {name, tab = may('READ', 'topic') ? 'records' : 'partitions'} = view.query;
  if (!/^(?!\.\.?$)[\w.-]+$/.test(name ?? '')) return [heading('Topic'), empty('This is not a valid topic name.')];
  const content = new Map([['partitions', partitionsTab], ['consumers', consumersTab], ['schemas', schemasTab],
    ['problems', problemsTab], ['table', tableTab], ['configs', configsTab]]).get(tab) ?? recordsTab;
  // If the topic cannot be described, the tab says why, and the broker still refuses what it must.
  const described = describe(name), records = muted(''), mirrorNotice = h('div.stack'), actions = h('div.bar');
  const showCount = t => fill(records, t.records >= 0 && plural(t.records, 'record'),
    t.waiting && `, ${count(t.waiting)} not due yet`);
  view.onUpdate.push(() => describe(name).then(showCount));
  described.then(t => {
    showCount(t);
    fill(mirrorNotice, t.mirror && notice('warning', `This topic is a mirror (${t.mirror.state})`,
      t.mirror.link && [' of link ', link('/link', {name: t.mirror.link}, t.mirror.link)], '. Write to it at its source.'));
    // Deleting a mirror is how a halted one is repaired.
    fill(actions, menu('Actions', !t.mirror && [may('ALTER', 'topic') && action('Add partitions', () => addPartitions(view, name)),
      may('DELETE', 'topic') && action('Delete records', () => deleteRecords(view, name), 'danger')],
    (may('DELETE', 'topic') || may('DELETE')) && action('Delete topic', () => deleteTopic(name), 'danger')));
  });
  return [
    h('div', heading(name, records, actions), topicFacts(view, name)), mirrorNotice, tab !== 'problems' && problemNotice(view, name),
    tabs('/topic', {name}, [may('READ', 'topic') && 'Records', 'Partitions', may('DESCRIBE', 'some_group') && 'Consumers',
      'Problems', 'Schemas', 'Table', may('DESCRIBE_CONFIGS', 'topic') && 'Configs'], tab),
    content(view, name, described),
  ];
}
