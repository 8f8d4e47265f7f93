// What `user whoami` tells. It is the opening page of users who may not describe the cluster.

import {session} from './api.js';
import {backlog, groupColumns} from './groups.js';
import {stuckNotices} from './retries.js';
import {may} from './rights.js';
import {createButton, topicTable} from './topics.js';
import {badge, card, count, fill, h, heading, link, live, muted, notice, rate, sentence, table, time, topicLink} from './ui.js';

const shown = 10;
const more = (path, query, total) => total > shown && h('div.pager', link(path, query, `All ${count(total)}`));

const ruleNames = {'topic.rules.max.partitions': 'Maximum total partitions', 'topic.rules.min.replicas': 'Fewest replicas',
  'topic.rules.max.retention': 'Longest retention', 'topic.rules.schema.validation': 'Schema validation'};
export const ruleName = config => ruleNames[config] ?? config;

const quotaTexts = {producer_byte_rate: n => `Produce ${rate(n)}`, consumer_byte_rate: n => `Consume ${rate(n)}`,
  request_percentage: n => `${n} % of one core`, controller_mutation_rate: n => `Create or delete ${n} partitions/s`};
export const quotaText = (key, limit) => quotaTexts[key]?.(limit) ?? `${key} ${limit}`;

function letters(me) {
  const unlisted = Object.keys(me.dead_letter_topics ?? {}).length - me.dead_letters.length;
  return me.dead_letters.length > 0 && card('Dead letters', table([
    ['Group', l => link('/group', {id: l.group, tab: 'retries'}, l.group), 'wrap'],
    ['Dead-letter topic', l => topicLink(l.topic), 'wrap.optional'],
    ['Records in the topic', l => count(l.records), 'number'],
  ], me.dead_letters), unlisted > 0 && h('div.pager', muted(`and ${count(unlisted)} more`)));
}

const limits = me => h('div.charts',
  card('Rules', table([
    ['Topics', r => r.prefix ? `${r.prefix}*` : 'all'],
    ['Rule', r => ruleName(r.config), 'wrap'],
    ['Limit', r => [r.limit, r.used >= 0 && muted(` (${count(r.used)} used)`)], 'number'],
  ], me.rules, 'No rule limits your topics.')),
  card('Quota', table([
    ['Limit on each node', q => quotaText(q.key, q.limit)],
    ['Client id', q => q.client_id ?? muted('any')],
  ], me.quotas, 'Your user has no quota. A client id may have one.')));

const words = name => name.toLowerCase().replaceAll('_', ' ');

const rightsCard = me => card('Your rights', me.notes.map(note => h('div.padded', sentence(note))),
  (me.rights.length > 0 || me.notes.length === 0) && table([
    ['Resource', r => [muted(`${words(r.resource_type)} `), r.name, r.pattern_type === 'PREFIXED' && '*'], 'wrap'],
    ['Operations', r => [r.permission === 'DENY' && badge('Deny', 'critical'), r.operations.map(words).join(', '),
      r.host !== '*' && muted(` from ${r.host}`)], 'wrap'],
    ['Through', r => r.principal, 'optional'],
  ], me.rights, 'No ACL allows you anything yet. Ask an administrator to add you to a team.'));

export function memberPage(view) {
  const identity = h('div.stack'), topics = topicTable();
  return [
    heading(session.user ? `Overview for ${session.user}` : 'Your overview', createButton()), identity,
    live(view, '/topics', () => ({}), data => card('Your topics',
      topics(data.items.slice(0, shown), 'There is no topic that you may see.'), more('/topics', {}, data.total))),
    may('DESCRIBE', 'some_group') && live(view, '/whoami/groups', () => ({}), data => card('Your consumer groups',
      table([...groupColumns, ['Lag', backlog, 'number']], data.items.slice(0, shown),
        data.missing.length > 0 ? 'None on the nodes that answered.' : 'There is no group that you may see.'),
      more('/groups', {sort: '-lag'}, data.total)), 15000),
    live(view, '/whoami', () => ({}), me => {
      fill(identity, me.groups.length > 0 && h('div', muted('Member of '), me.groups.map(g => badge(g.replace('Group:', '')))),
        me.unknown && notice('warning', sentence(`${me.unknown}; every Deny for a group applies`)),
        stuckNotices({partitions: [], unknown: me.stuck_letters_unknown}),
        me.dead_letters.map(l => stuckNotices(l.stuck_letters, [link('/group', {id: l.group, tab: 'retries'}, l.group), ': '])));
      return [letters(me), limits(me), rightsCard(me)];
    }, 30000),
    live(view, '/denials', () => ({own: true}), data => data.total > 0 && card('Your latest denied requests', table([
      ['Needed', d => [muted(`${words(d.operation)} on ${words(d.resourceType)} `), d.name || muted('(name hidden)')], 'wrap'],
      ['Client', d => d.clientId, 'optional'], ['Last', d => time(d.last), 'optional'], ['Count', d => count(d.count), 'number'],
    ], data.items.slice(0, shown))), 30000),
  ];
}
