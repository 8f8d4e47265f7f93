// A share group's waiting records and dead letters. Whoever may write to the dead-letter topic can forge a letter.

import {Failure, api} from './api.js';
import {preview} from './record.js';
import {may} from './rights.js';
import {action, ask, badge, button, card, count, empty, field, h, input, link, live, muted, notice, pager, plural, report,
  sentence, sum, table, tiles, timeColumn, toast, topicLink, visibleOnly} from './ui.js';

const warnings = ({notices = [], warnings: texts = []}) => [...notices, ...texts].map(text => notice('warning', sentence(text)));

/** Names the dead letters that a group cannot write, by topic and cause. label, if any, names the group. */
export const stuckNotices = (stuck, label) => stuck && [
  [...Map.groupBy(stuck.partitions, p => `of topic ${p.topic}: ${p.cause}`)].map(([cause, all]) =>
    notice('critical', label, `${plural(sum(all, p => p.letters), 'stuck dead letter')} ${cause}.`)),
  stuck.unknown && notice('warning', label, `Cannot count stuck dead letters: ${stuck.unknown}.`),
];

function setUp(view, id) {
  const send = body => api('POST', '/group/retries', {query: {id}, body});
  const unchanged = 'As it is, or ';
  ask(`Set up retries for ${id}`, 'Show plan', [
    field('Wait before the first retry, like 30s', input('share.retry.backoff.ms', {placeholder: `${unchanged}10s`})),
    field('Deliveries until a record is a dead letter', input('share.delivery.count.limit', {type: 'number', min: 1, placeholder: 'As it is'})),
    field('Dead-letter topic', input('errors.deadletterqueue.topic.name', {placeholder: `${unchanged}named after the group`})),
  ], async values => {
    const set = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, value.trim()]).filter(([, value]) => value));
    const plan = await send({set});
    const steps = [plan.creates_topic && `Create the topic ${plan.dead_letter_topic}.`,
      plan.enables_topic && `Let the topic ${plan.dead_letter_topic} accept dead letters.`,
      ...Object.entries(plan.topic_set ?? {}).map(([name, value]) => ['Set ', h('code', `${name}=${value}`), ' on that topic']),
      ...Object.entries(plan.set).map(([name, value]) => ['Set ', h('code', `${name}=${value}`)])].filter(Boolean);
    if (steps.length === 0) return toast('Nothing to change');
    return () => ask('Apply this plan?', 'Apply', [steps.map(step => h('p', step)), warnings(plan)], async () => {
      await send({set, apply: true});
      toast('Retries are set up');
      view.update({});
    });
  });
}

function skipped(plan) {
  if (plan.skipped === 0) return null;
  return notice('warning', h('b', `${plural(plan.skipped, 'letter')} cannot be sent`),
    plan.problems.map(p => h('div', `Letter ${p.partition}:${p.offset}: ${p.problem}`)),
    plan.skipped > plan.problems.length && h('div', `and ${count(plan.skipped - plan.problems.length)} more`),
    plan.problems.some(p => p.copy_usable) && h('div', 'Some have a copy of their record, which you can choose to send.'));
}

const leftOut = plan => [plan.sent_before > 0 && `${plural(plan.sent_before, 'letter')} sent before`,
  plan.duplicates > 0 && plural(plan.duplicates, 'duplicate'),
  plan.other_topics > 0 && !plan.only && `${plural(plan.other_topics, 'letter')} about other topics`].filter(Boolean).join(', ');

/** Plans, shows and applies a resend: of one letter, or of all about a topic. */
function resend(view, id, topic, letter) {
  const box = (name, text) => h('label', input(name, {type: 'checkbox'}), ` ${text}`);
  ask(letter ? `Send offset ${letter.source_offset} of ${letter.source.topic} again` : 'Send dead letters again', 'Show plan', [
    field('Topic whose records have failed', input('topic', {required: true, value: topic, readonly: !!letter})),
    field('Send them to', input('to', {placeholder: 'The same topic'})),
    box('use_copies', 'Send a letter\'s own copy if its record is gone or differs. Nothing can verify a copy.'),
    box('ignore_topic_id', 'Ignore the topic id in the letters, because the topic was restored from a backup'),
    box('again', 'Include letters that were sent before'),
  ], async values => {
    const plan = await api('POST', '/group/resend/plan', {query: {id}, body: {topic: values.topic.trim(), to: values.to.trim(),
      use_copies: !!values.use_copies, again: !!values.again, ignore_topic_id: !!values.ignore_topic_id,
      only: letter && [{partition: letter.partition, offset: letter.offset}]}});
    const others = leftOut(plan) && `Left out: ${leftOut(plan)}.`;
    if (plan.send === 0 && plan.skipped === 0 && !plan.notices) throw new Failure(`There is nothing to send. ${others}`);
    if (plan.send === 0) return () => report('Nothing can be sent',
      h('div', others && h('p', others), warnings({notices: plan.notices}), skipped(plan)));
    return () => ask(`Send ${plural(plan.send, 'record')} of ${plan.topic} to ${plan.to}?`, 'Send', [
      plan.copies > 0 && h('p', `Copies from the letters among them: ${count(plan.copies)}.`), others && h('p', others),
      warnings(plan), skipped(plan),
    ], async () => {
      const result = await api('POST', '/group/resend', {query: {id}, body: plan}).finally(() => view.update({}));
      const text = `Sent ${plural(result.send, 'record')} to ${result.to}${leftOut(result) && `. Left out: ${leftOut(result)}.`}`;
      if (result.skipped > 0) report(text, skipped(result));
      else toast(text);
    });
  });
}

const recordLink = (name, partition, from, ...text) => link('/topic', {name, partition, from}, text);

function letters(view, id, data) {
  if (!data.dead_letter_topic) {
    return card('Dead letters', empty('The group has no dead-letter topic. Without one, a share group drops the records that it gives up.'));
  }
  const topics = new Set(data.items.map(l => l.source.topic)), atLeast = n => n >= 0 && data.unread > 0 ? `${count(n)}+` : count(n);
  const state = l => l.resent === null ? badge('unknown') : l.resent && badge('sent again', 'ok');
  return [
    ...warnings({notices: data.notices}),
    tiles({'Dead letters': atLeast(data.found), 'Sent again': atLeast(data.resent)}),
    h('div.bar', h('div.grow', 'Dead letters in ', topicLink(data.dead_letter_topic),
      (data.unread > 0 || data.found > data.total) && muted(` · the newest ${count(data.total)} are listed`)),
    data.found + data.unread > 0 && data.may_resend &&
      action('Send all again', () => resend(view, id, topics.size === 1 && [...topics][0]))),
    card(null, table([
      timeColumn('Time', l => l.timestamp_ms, 'optional'),
      ['Record', l => [recordLink(l.source.topic, l.source.partition, l.source_offset, l.source.topic),
        h('div.muted', `partition ${l.source.partition}, offset ${l.source_offset}`)], 'wrap'],
      ['Reason', l => [l.reason || muted('none given'),
        h('div.muted', `Deliveries: ${count(l.deliveries)} · `, recordLink(data.dead_letter_topic, l.partition, l.offset, 'letter'))], 'wrap'],
      ['Value', l => l.key || l.value ? preview(l.value) : muted('no copy'), 'key.optional'],
      ['', l => [state(l),
        data.may_resend && h('div', action('Send again', () => resend(view, id, l.source.topic, l), 'link'))], 'number'],
    ], data.items, data.unread > 0 ? 'None among the newest records of that topic.' : 'No dead letters.'), pager(view, data)),
  ];
}

function waiting(g) {
  const some = g.offsets.filter(o => o.waiting > 0);
  const unknown = g.offsets.some(o => o.offset >= 0) ? 'unknown, because a partition is unavailable' : '–';
  return card(`Waiting records: ${g.lag < 0 ? unknown : count(g.waiting ?? 0)}`,
    some.length > 0 ? table([['Topic', o => topicLink(o.topic), 'wrap'], ['Partition', o => o.partition, 'number'],
      ['Waiting', o => count(o.waiting), 'number']], some) : null,
    h('div.pager', muted('These wait for a retry, or for their topic\'s delay. They are not counted as lag in records.'),
      visibleOnly()));
}

export function retriesTab(view, id) {
  return [
    h('div.bar', may('ALTER_CONFIGS', 'group') && action('Set up retries', () => setUp(view, id)),
      button('Refresh', () => view.update({}))),
    live(view, '/group', () => ({id, sort: '-waiting'}), g => [stuckNotices(g.stuck_letters), waiting(g)]),
    // Not polled, because a scan of letters takes all of the node's memory for reading records.
    may('DESCRIBE_CONFIGS', 'group') &&
      live(view, '/group/dead-letters', () => ({id, page: view.query.page}), data => letters(view, id, data), Infinity),
  ];
}
