// Records and schemas as a coloured tree that folds. Only what is unfolded has elements, so any size stays quick.

import {isJSON, parseBlocks, parseJSON} from './syntax.js';
import {badge, button, copyButton, count, fill, h, invisible, muted, plural} from './ui.js';

// One click adds at most this many rows and levels.
const maxRows = 400, maxLevels = 12;
// These are shown at a time of a node's children, of a string, and of plain text.
const childrenStep = 100, stringStep = 1000, textStep = 64000;
// Deeper levels would leave no room for text.
const maxIndents = 12;

/** Marks the characters that fill shows as escapes, so that they differ from a typed \u202e. */
const marked = text => text.split(new RegExp(`(${invisible.source})`, 'u')).map((part, i) => i % 2 ? h('mark', part) : part);

/** Shows a long text in growing steps. */
function stepwise(text, step, draw) {
  const element = h('span');
  const show = length => {
    const end = /[\ud800-\udbff]/.test(text[length - 1] ?? '') ? length + 1 : length;
    return fill(element, draw(text.slice(0, end)), end < text.length &&
      button(`… ${plural(text.length - end, 'more character')}`, () => show(end * 4).lastElementChild?.focus(), 'link.more'));
  };
  return show(step);
}

// Each mark is an element, and a text may consist of nothing else.
const markedIfShort = text => text.length > textStep ? text : marked(text);
const quoted = (style, text) => h(`bdi.${style}`, {dir: 'ltr'}, '"',
  stepwise(text, stringStep, part => markedIfShort(JSON.stringify(part).slice(1, -1))), '"');

export const plainText = text => h('pre', stepwise(text, textStep, markedIfShort));

function jsonSyntax(text) {
  const scalar = ({start, end}) => {
    const source = text.slice(start, end);
    return source[0] === '"' ? quoted('string', JSON.parse(source)) :
      h(/^[tfn]/.test(source) ? 'span.keyword' : 'span.numeral', stepwise(source, stringStep, part => part));
  };
  const comma = (node, parent) => parent && node !== parent.children.at(-1) && ',';
  const note = (node, parent) => {
    if (node.key === undefined) return null;
    parent.byKey ??= Map.groupBy(parent.children, child => child.key);
    return parent.byKey.get(node.key).length > 1 && badge('duplicate key', 'warning');
  };
  return {
    roots: [parseJSON(text)],
    first: node => [node.key !== undefined && [quoted('name', node.key), ': '], node.children ? text[node.start] : scalar(node)],
    last: (node, parent) => [node.children && text[node.end - 1], comma(node, parent)],
    size: node => plural(node.children.length, text[node.start] === '{' ? 'key' : 'item'),
    note,
  };
}

const protobufWords = /^(?:syntax|edition|package|import|option|message|enum|oneof|service|rpc|returns|extend|extensions|reserved|optional|required|repeated|map|group|bool|string|bytes|double|float|[su]?int(?:32|64)|s?fixed(?:32|64))$/;

function protobufSyntax(text) {
  const style = token => token.startsWith('//') ? 'muted' : /^["']/.test(token) ? 'string' :
    /^\d/.test(token) ? 'numeral' : protobufWords.test(token) ? 'keyword' : '';
  const coloured = line => line.split(/(\/\/.*|"(?:[^"\\]|\\.)*"|[\w.]+)/)
    .map(token => style(token) ? h(`bdi.${style(token)}`, {dir: 'ltr'}, marked(token)) : marked(token));
  return {
    roots: parseBlocks(text),
    first: node => stepwise(node.line, stringStep, coloured),
    last: node => node.last,
    size: node => plural(node.children.length, 'line'),
    note: () => null,
  };
}

function drawTree(text, syntax, levels) {
  const allowance = () => ({rows: maxRows, levels: maxLevels});

  /** Returns the rows of some children, and a button for the next ones. */
  function children(parent, nodes, from, depth, left) {
    const shown = nodes.slice(from, from + Math.max(childrenStep, Math.min(from, maxRows))), next = from + shown.length;
    left.rows -= shown.length;
    const rows = shown.map(node => branch(node, parent, depth, left));
    if (next === nodes.length) return rows;
    const more = h('div.row', button(`… ${count(nodes.length - next)} more`, () => {
      const added = children(parent, nodes, next, depth, {...allowance(), levels: depth + maxLevels});
      more.replaceWith(...added);
      added.at(-1).querySelector(':scope > .more')?.focus({preventScroll: true});
    }, 'link.more'));
    return [...rows, more];
  }

  function branch(node, parent, depth, left) {
    const extras = () => [syntax.note(node, parent), node.end > node.start &&
      copyButton(() => text.slice(node.start, node.end), 'copy', {tabindex: node.children ? null : -1, 'aria-label': 'Copy this value'})];
    if (!node.children?.length) return h('div.row', syntax.first(node), syntax.last(node, parent), extras());
    const ending = h('span'), body = h('div');
    const toggle = h('button.fold', {type: 'button', 'aria-label': 'Fold or unfold',
      onclick: () => show(body.hidden, {...allowance(), levels: depth + maxLevels})});
    const show = (open, budget) => {
      toggle.setAttribute('aria-expanded', open);
      body.hidden = !open;
      fill(ending, !open && [h('span.folded', {onclick: () => toggle.click()}, syntax.size(node)), syntax.last(node, parent)]);
      if (!open || body.firstChild) return;
      fill(body, h(depth < maxIndents ? 'div.level' : 'div', children(node, node.children, 0, depth + 1, budget)),
        h('div.row', syntax.last(node, parent)));
    };
    show(depth < left.levels && left.rows >= Math.min(node.children.length, childrenStep), left);
    return h('div', h('div.row', toggle, syntax.first(node), ending, extras()), body);
  }

  return h('div.tree', children(null, syntax.roots, 0, 0, {...allowance(), levels}));
}

/**
 * Shows a whole text with its buttons: as a tree if it is JSON or format is PROTOBUF, and otherwise as it is. Copy always
 * gives the source, never what is shown.
 */
export function textView(text, format) {
  const copy = copyButton(() => text, 'link', {}, 'Copy');
  const syntax = format === 'PROTOBUF' ? protobufSyntax(text) : isJSON(text) && jsonSyntax(text);
  if (!syntax) {
    const invalid = /^\s*[{[]/.test(text);
    return h(invalid ? 'div.text' : 'div.text.plain', h('div.bar.tools', invalid && muted('Not valid JSON'), copy), plainText(text));
  }
  const content = h('div'), show = element => fill(content, element);
  const source = button('Source', () => {
    const shown = content.querySelector('.tree') !== null;
    show(shown ? plainText(text) : drawTree(text, syntax, maxLevels));
    fill(source, shown ? 'Tree' : 'Source');
  }, 'link');
  const level = (label, levels) => button(label, () => {
    show(drawTree(text, syntax, levels));
    fill(source, 'Source');
  }, 'link');
  show(drawTree(text, syntax, maxLevels));
  return h('div.text', h('div.bar.tools', syntax.roots.some(node => node.children?.length) &&
    [level('Fold', syntax.roots.length > 1 ? 0 : 1), level('Unfold', maxLevels)], source, copy), content);
}
