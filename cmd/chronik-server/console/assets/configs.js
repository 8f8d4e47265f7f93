// The configs of a topic, a node or a group.

import {api} from './api.js';
import {may} from './rights.js';
import {action, ask, badge, card, field, fill, h, input, live, muted, notice, searchBox, select, sentence, table, toast} from './ui.js';

/** Says how to take a change back. result is the response to the change. */
export const revertNotice = (result, control) => [
  result.revert_command && notice('ok', h('div.bar', h('div.grow', 'To revert this change: ', h('code', result.revert_command)), control)),
  result.revert_problem && notice('warning', sentence(`this change cannot be fully reverted: ${result.revert_problem}`)),
];

/**
 * scopes maps each source that can be changed to its label and path. Configs are read from the first, and the last
 * is the scope of the user's rights. target is the query that names the resource, if the path does not.
 */
export function configList(view, scopes, query, target) {
  const sources = Object.keys(scopes), own = c => sources.includes(c.source);
  const editable = may('ALTER_CONFIGS', sources.at(-1));
  const lastChange = h('div.stack');
  const save = async (source, body) => {
    const result = await api('PATCH', scopes[source].path, {query: target, body});
    fill(lastChange, revertNotice(result, action('Revert', () => ask('Revert the change?', 'Revert',
      h('pre', result.revert_command), () => change(source, result.revert)))));
    toast('Saved');
    view.update({});
  };
  const change = async (source, body) => {
    const {path} = scopes[source], {lines} = await api('POST', `${path}/preview`, {query: target, body});
    if (lines.length === 0) return save(source, body);
    return () => ask('This change can delete data', 'Change anyway',
      [notice('warning', lines.map(line => h('p', line))), h('p', 'Undoing the change does not bring deleted records back.')],
      () => save(source, body), 'danger');
  };
  const edit = c => ask(`Set ${c.name}`, 'Save', [
    c.description && h('p', c.description),
    field(`Value${unitHint(c.name)}`,
      input('value', {value: c.readable ?? c.value, type: c.sensitive && 'password', required: c.sensitive})),
    sources.length > 1 && field('For', select('source', sources.map(s => [s, scopes[s].label]), c.source)),
  ], ({value, source = sources[0]}) => change(source, {set: {[c.name]: value}}));
  const reset = c => ask(`Reset ${c.name}`, 'Reset',
    h('p', `${scopes[c.source].label} will use the inherited value again.`),
    () => change(c.source, {delete: [c.name]}));
  const searched = () => view.query.q?.toLowerCase() ?? '';
  const named = c => (c.name === searched()) + c.name.includes(searched());
  return [h('div.bar', searchBox(view, 'Search configs')), lastChange,
    live(view, scopes[sources[0]].path, () => ({...query, ...target, q: view.query.q}), ({configs}) => card(null, table([
      ['Name', c => [c.name.split(/(?<=\.)/).map(part => [part, h('wbr')]), c.description && h('div.muted', c.description)],
        'wrap.broad'],
      ['Value', c => c.value ? [h('code', c.value), c.readable && h('div.muted', c.readable),
        c.overridden != null && h('div.muted', `set here: ${c.overridden}`)] :
        muted(c.sensitive ? 'hidden' : c.value === null ? 'not set' : 'empty'), 'wrap'],
      ['Source', c => own(c) ? badge(c.source, 'ok') : muted(c.source), 'optional'],
      ['', c => editable && !c.read_only && h('div.bar.end', own(c) && action('Reset', () => reset(c), 'link'),
        action('Edit', () => edit(c), 'link'))],
    ], configs.toSorted((a, b) => named(b) - named(a) || own(b) - own(a) || inert(a) - inert(b)),
    'No config matches the search.')), 30000)];
}

const inert = c => !!c.description?.startsWith('Has no effect');

const unitHint = name => name.endsWith('.ms') ? ', in milliseconds or like 7d' :
  name.endsWith('.bytes') ? ', in bytes or like 1GiB' : '';
