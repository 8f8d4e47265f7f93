import {Failure, api, topicPath} from './api.js';
import {ask, field, h, input, notice, pairs, toast} from './ui.js';

/** Returns a key or value as JSON text. Input for a schema is passed as typed, since parsing would round its numbers. */
function part(name, text, subject) {
  if (text === null) return 'null';
  if (!subject) return JSON.stringify({text});
  try {
    JSON.parse(text);
  } catch (error) {
    throw new Failure(`With a subject, the ${name} must be JSON: ${error.message}`);
  }
  if (name === 'value' && text.trim() === 'null') throw new Failure('null is a tombstone. To send one, check its box.');
  return text;
}

/** Returns the subject of a name, in any context. If several have it, the server takes the topic's context. */
function subjectNamed(subjects, name) {
  const found = subjects.filter(s => s.name.replace(/^:\.[^:]*:/, '') === name);
  return found.length > 1 ? name : found[0]?.name;
}

/** Opens the form for one record, with the subjects that are named after the topic filled in. */
export async function produce({signal, query: {context}}, topic, done) {
  const {items = [], message} = await api('GET', '/subjects', {query: {topic}, signal}).catch(error => error);
  if (signal.aborted || document.querySelector('dialog[open]')) return;
  const schema = (name, title) => h('div.pair',
    field(`${title}'s subject, to encode JSON`, input(`${name}_schema`, {list: 'subjects',
      placeholder: 'None, or SUBJECT[@VERSION]', value: subjectNamed(items, `${topic}-${name}`)})),
    field('Protobuf message', input(`${name}_message`, {placeholder: 'The first'})));
  ask(`Produce to ${topic}`, 'Produce', [
    message && notice('warning', `The topic's subjects are unknown: ${message}`),
    field('Key', input('key', {placeholder: 'None'})),
    field('Value', h('textarea', {name: 'value', rows: 6})),
    h('label', input('tombstone', {type: 'checkbox'}), ' Send a tombstone instead of the value'),
    schema('key', 'Key'), schema('value', 'Value'),
    h('datalist', {id: 'subjects'}, items.map(s => h('option', {value: s.name}))),
    field('Headers, one NAME=VALUE per line', h('textarea', {name: 'headers', rows: 2})),
    field('Partition', input('partition', {type: 'number', min: 0, placeholder: 'Chosen by the key'})),
  ], async ({key, value, tombstone, headers, partition, ...query}) => {
    const body = `{"key": ${part('key', key || null, query.key_schema)},
      "value": ${part('value', tombstone ? null : value, query.value_schema)},
      "headers": ${JSON.stringify(pairs(headers).map(([name, text]) => ({key: name, value: {text}})))},
      "partition": ${partition ? Number(partition) : null}}`;
    const at = await api('POST', `${topicPath(topic)}/records`, {query: {...query, context}, body});
    toast(`Written to partition ${at.partition} at offset ${at.offset}`);
    done();
  });
}

/** Opens the form that copies a stored record. A mirror's record can only go to another topic. */
export function resend(source, r, mirror, done) {
  ask(`Send offset ${r.offset} of partition ${r.partition} again`, 'Send', [
    h('p', 'The copy has the same key, value and headers, byte for byte, and a new timestamp.'),
    ['aborted', 'unstable'].includes(r.transaction) &&
      notice('warning', 'This record\'s transaction has not committed, but all consumers will get the copy.'),
    field('To topic', input('topic', {required: true, value: !mirror && source})),
    field('Partition; in another topic, the key chooses by default',
      input('partition', {type: 'number', min: 0, placeholder: 'The same'})),
  ], async ({topic, partition}) => {
    const at = await api('POST', `${topicPath(source)}/partitions/${r.partition}/records/${r.offset}/resend`,
      {body: {topic, partition: partition ? Number(partition) : undefined}});
    toast(`Written to partition ${at.partition} of ${topic} at offset ${at.offset}`);
    if (topic === source) done();
  });
}
