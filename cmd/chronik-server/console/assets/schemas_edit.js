// Dialogs that change the cluster's schema registry.

import {Failure, api} from './api.js';
import {ask, askByName, field, go, h, input, pairs, plural, select, toast} from './ui.js';

function references(text) {
  return pairs(text).map(([name, target]) => {
    const [, subject, version] = /^(.+)@(\d+)$/.exec(target.trim()) ?? [];
    if (!subject) throw new Failure(`Write each reference as NAME=SUBJECT@VERSION: ${name}=${target}`);
    return {name, subject, version: Number(version)};
  });
}

/** from is the version that the form begins with, if any. */
export function registerSchema(view, from) {
  const known = from?.declared_references.map(r => `${r.name}=${r.subject}@${r.version}`).join('\n');
  const text = h('textarea', {name: 'schema', rows: 14, required: true, spellcheck: 'false'});
  text.value = from?.schema ?? ''; // as a child, its invisible characters would be escaped
  ask(from ? `New version of ${from.name}` : 'Register a schema', 'Register', [
    h('div.pair', field('Subject', input('name', {required: true, value: from?.name, placeholder: 'orders-value'})),
      field('Format', select('type', [['AVRO', 'Avro'], ['PROTOBUF', 'Protobuf'], ['JSON', 'JSON Schema']], from?.type))),
    field('Schema', text),
    field('References, one NAME=SUBJECT@VERSION per line', h('textarea', {name: 'references', rows: 2}, known)),
  ], async ({name, type, schema, ...rest}) => {
    const s = await api('POST', '/subject', {query: {name}, body: {type, schema, references: references(rest.references)}});
    toast(`The schema is version ${s.version} of ${s.subject}, with id ${s.id}`);
    if (view.query.name !== s.subject) return () => go('/subject', {name: s.subject, version: s.version});
    view.update({version: s.version, base: ''}); // the address may name it already
  }).classList.add('wide');
}

/** Soft-deletes the version that is shown or all versions. If that is soft-deleted, this deletes for good. */
export function deleteSchema(view, s) {
  const {name} = s, permanent = s.deleted_versions.includes(s.version), all = permanent ? s.deleted_versions : s.versions;
  const choice = field('Delete', select('version', [[s.version, `Version ${s.version}`],
    ...permanent && s.versions.length > 0 ? [] : [['all', `The subject, with ${plural(all.length, 'version')}`]]]));
  const submit = async ({version}) => {
    const {deleted} = await api('DELETE', '/subject', {query: {name, version, permanent}});
    toast(`Deleted ${plural(deleted.length, 'version')}`);
    if (permanent) return () => go('/subjects');
    view.update({version: s.version, base: ''});
  };
  if (permanent) {
    askByName(`Permanently delete from ${name}`, 'Delete', 'subject', name,
      [h('p', 'Records of a deleted version may become unreadable. This cannot be undone.'), choice], submit);
  } else {
    ask(`Delete from ${name}`, 'Delete',
      [h('p', 'This is a soft deletion: records of a deleted version can still be decoded.'), choice], submit, 'danger');
  }
}

const choices = {
  compatibility: ['BACKWARD', 'BACKWARD_TRANSITIVE', 'FORWARD', 'FORWARD_TRANSITIVE', 'FULL', 'FULL_TRANSITIVE', 'NONE'],
  mode: ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'],
};

/** Without a name, this configures the registry. */
export async function configureSchemas(view, name) {
  const now = await api('GET', '/subject/config', {query: {name}, signal: view.signal}).catch(error => error);
  if (view.signal.aborted || document.querySelector('dialog[open]')) return;
  if (now instanceof Failure) return toast(now.message);
  const control = key => select(key, [['', `${name ? 'Inherited' : 'Default'}${now[`own_${key}`] ? '' : ` (${now[key]})`}`],
    ...choices[key].map(value => [value, value])], now[`own_${key}`]);
  ask(`Configure ${name ?? 'the registry'}`, 'Save', [
    !name && h('p', 'This applies to every subject without a setting of its own.'),
    field('Compatibility', control('compatibility')), field('Mode', control('mode')),
  ], async values => {
    // A read-only mode refuses the other change.
    for (const key of now.mode.startsWith('READONLY') ? ['mode', 'compatibility'] : ['compatibility', 'mode']) {
      if (values[key] === now[`own_${key}`]) continue;
      await api('PATCH', '/subject/config', {query: {name}, body: {[key]: values[key]}});
      now[`own_${key}`] = values[key];
    }
    toast('Saved');
    view.update({});
  });
}
