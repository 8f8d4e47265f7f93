// Elements that all pages use. Strings only ever become text nodes.

import {Failure, api, pause, session, withQuery} from './api.js';

// These could disguise a name or hide text: controls, bidirectional overrides, and what has no glyph. Emoji keep their joiners.
const inEmoji = /(?<=\p{Extended_Pictographic})\ufe0f|(?<=[\p{Extended_Pictographic}\p{Emoji_Modifier}\ufe0f])\u200d(?=\p{Extended_Pictographic})/u;
export const invisible = new RegExp(String.raw`(?=[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}])(?![\t\n\r]|${inEmoji.source}).`, 'gsu');
const visible = text => text.replace(invisible,
  c => c.split('').map(unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`).join(''));

export function fill(element, ...children) {
  element.replaceChildren(...children.flat(Infinity).filter(c => c != null && c !== false)
    .map(c => c instanceof Node ? c : visible(String(c))));
  return element;
}

/** h('a.class', {href}, child...) builds an element. */
export function h(name, ...rest) {
  const [tag, ...classes] = name.split('.');
  const element = document.createElement(tag);
  element.classList.add(...classes.filter(Boolean));
  for (const [key, value] of Object.entries(rest[0]?.constructor === Object ? rest.shift() : {})) {
    if (key.startsWith('on')) element.addEventListener(key.slice(2), value);
    else if (value != null && value !== false) element.setAttribute(key, value);
  }
  return fill(element, rest);
}

const unknown = '–';
const known = n => n != null && n >= 0;
const short = n => Number(n.toPrecision(3));
export const count = n => known(n) ? n.toLocaleString('en-US') : unknown;
export const plural = (n, word) => `${count(n)} ${word}${n === 1 ? '' : 's'}`;
export const rate = n => known(n) ? `${bytes(n)}/s` : unknown;
export const sum = (items, of) => items.reduce((total, item) => total + of(item), 0);

/** Returns bytes per second from two readings of the nodes' counters, or null. */
export function rateOf(now, before = []) {
  let total = null;
  for (const n of now) {
    const b = before.find(x => x.node === n.node && x.time_ms < n.time_ms && x.bytes <= n.bytes);
    if (!b) return null;
    total += (n.bytes - b.bytes) * 1000 / (n.time_ms - b.time_ms);
  }
  return total;
}

export function bytes(n) {
  if (!known(n)) return unknown;
  const power = Math.max(0, Math.min(4, Math.floor(Math.log10(n) / 3)));
  return `${short(n / 1000 ** power)} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`;
}

export function duration(seconds) {
  if (!known(seconds)) return unknown;
  const [size, unit] = [[86400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']].find(([s]) => seconds >= s) ?? [0.001, 'ms'];
  return seconds === 0 ? '0' : `${short(seconds / size)} ${unit}`;
}

/** The browser's zone at a time, such as UTC+05:30. */
function zone(at) {
  const minutes = Math.round(-new Date(at).getTimezoneOffset()), two = n => String(Math.floor(n)).padStart(2, '0');
  return minutes ? `UTC${minutes < 0 ? '-' : '+'}${two(Math.abs(minutes) / 60)}:${two(Math.abs(minutes) % 60)}` : 'UTC';
}

export const localTime = at => new Date(at).toLocaleString('sv-SE');
export const time = at => `${localTime(at)} ${zone(at)}`;
const isDate = at => !Number.isNaN(new Date(at).getTime());
const withMillis = at => `${localTime(at)}.${String(new Date(at).getMilliseconds()).padStart(3, '0')}`;
export const exactTime = at => isDate(at) ? `${withMillis(at)} ${zone(at)}` : `${at} ms`;

/** A column whose header has the zone. A row names its own only if that differs, as after a change to summer time. */
export const timeColumn = (title, of, ...rest) => rows => {
  const common = zone(rows.map(of).find(at => at !== -1 && isDate(at)) ?? Date.now());
  const text = at => isDate(at) && zone(at) === common ? withMillis(at) : exactTime(at);
  return [`${title} (${common})`, row => of(row) === -1 ? muted('no timestamp') : text(of(row)), ...rest];
};

/** Labels a datetime-local input. It names the zone, whose offset depends on the date. */
export const timeLabel = `Time (${Intl.DateTimeFormat().resolvedOptions().timeZone})`;

/** Turns the value of a datetime-local input into the API's form. */
export function instant(text) {
  if (Number.isNaN(Date.parse(text))) throw new Failure('Enter a date and a time.');
  return new Date(text).toISOString();
}

/** Makes a sentence of a command's note. A config's name keeps its case. */
export const sentence = text => `${text.replace(/^[a-z](?=[a-z]*:? )/, c => c.toUpperCase())}.`;

export const link = (path, query, ...text) => h('a', {href: `#${withQuery(path, query)}`}, text);
export const topicLink = name => link('/topic', {name}, name);
export const go = (path, query) => { location.hash = withQuery(path, query); };
export const badge = (text, tone = '') => h(`span.badge.${tone}`, text);
export const muted = text => h('span.muted', text);
export const empty = (...text) => h('p.empty', text);
export const notice = (tone, ...text) => h(`div.notice.${tone}`, {role: tone === 'ok' ? 'status' : 'alert'}, text);
export const card = (title, ...content) => h('section.card', title && h('h2', title), content);
export const button = (text, onclick, style = '') => h(`button.${style}`, {type: 'button', onclick}, text);
/** A button that changes something. A read-only console has none. */
export const action = (...args) => !session.read_only && button(...args);
export const missing = gaps => gaps?.length > 0 && notice('warning', `Not shown: ${gaps.join('; ')}.`);
/** The broker omits the offsets of topics that a user may not describe, so a group's totals can be too low. */
export const visibleOnly = () => !!session.user && h('div.muted', 'Totals count only the topics that you may see.');
export const tiles = values => h('div.tiles',
  Object.entries(values).map(([name, value]) => h('div.card.padded', muted(name), h('b', value))));
export const field = (label, control) => h('label.field', h('span', label), control);
export const input = (name, attributes) => h('input', {name, autocomplete: 'off', ...attributes});
export const select = (name, options, chosen) => h('select', {name},
  options.map(([value, text]) => h('option', {value, selected: value === chosen}, text)));
export const tabs = (path, query, names, current) => h('nav', {'aria-label': 'Views'}, names.filter(Boolean).map(name => {
  const tab = name.toLowerCase();
  return h('a', {href: `#${withQuery(path, {...query, tab})}`, 'aria-current': tab === current && 'page'}, name);
}));

/** A menu of buttons, or nothing if there are none. */
export function menu(label, ...items) {
  if (!items.flat().some(Boolean)) return null;
  const element = h('details.menu', {onkeydown: event => event.key === 'Escape' && close()}, h('summary', label), h('div.card', items));
  // A dialog returns the focus to where it was, which must still be visible then.
  const close = () => {
    element.open = false;
    element.firstChild.focus();
  };
  element.lastChild.addEventListener('click', close, {capture: true});
  return element;
}

/** Reports whether a key belongs to a field or to the browser, and so is no shortcut of ours. */
export const isTyping = event => event.ctrlKey || event.metaKey || event.altKey ||
  event.target.matches('input:not([type=checkbox]), textarea, select');

/** A page without TLS has no navigator.clipboard. */
async function copy(text) {
  if (await navigator.clipboard?.writeText(text).then(() => true, () => false)) return true;
  const listening = new AbortController();
  document.addEventListener('copy', event => {
    event.clipboardData.setData('text/plain', text);
    event.preventDefault();
  }, {signal: listening.signal});
  const copied = document.execCommand('copy');
  listening.abort();
  return copied;
}

/** A button that copies text(). It shows the outcome itself, since a dialog would cover a toast. */
export function copyButton(text, style, attributes, label) {
  const element = h(`button.${style}`, {type: 'button', ...attributes, onclick: async () => {
    element.dataset.outcome = await copy(text()) ? 'copied' : 'not copied';
    setTimeout(() => delete element.dataset.outcome, 1500);
  }}, label);
  return element;
}

export function heading(title, ...controls) {
  document.title = visible([title, session.cluster_name, 'Chronik'].filter(Boolean).join(' · '));
  return h('div.bar', h('h1', title), controls);
}

let toastTimer;
export function toast(text) {
  const element = fill(document.getElementById('toast'), text || null);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => fill(element), 4000);
}

export function failure(error) {
  if (!(error instanceof Failure)) throw error;
  return error.status === 403 ? notice('warning', `Not allowed. ${error.message}`) : notice('critical', error.message);
}

function columnHead(view, [title, , style = '', key]) {
  if (!view || !key) return h(`th.${style}`, {scope: 'col'}, title);
  const {sort} = view.query, [first, second] = style.includes('number') ? [`-${key}`, key] : [key, `-${key}`];
  return h(`th.${style}`, {scope: 'col', 'aria-sort': sort === key ? 'ascending' : sort === `-${key}` && 'descending'},
    button(title, () => view.update({sort: sort === first ? second : first, page: ''}), 'link'));
}

/**
 * A column is [title, cell(row), class, field to sort by], or a function of the rows that returns this. Sorting needs a view
 * whose request passes sort on.
 */
export function table(given, rows, whenEmpty, view) {
  if (rows.length === 0) return empty(whenEmpty);
  const columns = given.map(column => column instanceof Function ? column(rows) : column);
  return h('div.scroll', h('table.table',
    h('thead', h('tr', columns.map(column => columnHead(view, column)))),
    h('tbody', rows.map(row => h('tr', columns.map(([, cell, style = '']) => h(`td.${style}`, cell(row))))))));
}

export function pager(view, {page, pages, total}) {
  const step = (text, to) => h('button', {type: 'button', disabled: to < 0 || to >= pages,
    onclick: () => view.update({page: to || ''})}, text);
  return pages > 1 && h('div.bar.end.pager', muted(`Page ${page + 1} of ${count(pages)} · ${count(total)} in all`),
    step('Previous', page - 1), step('Next', page + 1));
}

export function searchBox(view, label) {
  let timer;
  return input('q', {type: 'search', placeholder: label, 'aria-label': label, title: 'Key: /', value: view.query.q, oninput: event => {
    clearTimeout(timer);
    timer = setTimeout(() => view.update({q: event.target.value, page: ''}), 200);
  }});
}

/** Replaces content, and keeps the keyboard focus and the scroll positions where they were. */
export function redraw(element, ...content) {
  const focusable = () => [...element.querySelectorAll('a, button, select')];
  const focused = focusable().indexOf(document.activeElement);
  const scrolled = [...element.querySelectorAll('.scroll')].map(e => e.scrollLeft);
  fill(element, content);
  focusable()[focused]?.focus({preventScroll: true});
  element.querySelectorAll('.scroll').forEach((e, i) => { e.scrollLeft = scrolled[i] ?? 0; });
}

const usual = 5000;

const gapsByPage = new WeakMap();

/** Records what one part of a page lacks. The topmost part that lacks anything shows the gaps of all, in one notice. */
function reportGaps(view, slot, gaps = []) {
  const parts = gapsByPage.get(view.signal) ?? new Map();
  gapsByPage.set(view.signal, parts.set(slot, gaps));
  const lacking = [...document.querySelectorAll('.gaps')].filter(part => parts.get(part)?.length > 0);
  const all = new Set(lacking.flatMap(part => parts.get(part)));
  for (const part of parts.keys()) fill(part, part === lacking[0] && missing([...all]));
}

/** Shows draw(response) of a GET request, and repeats it while the view is open and the tab is visible. */
export function live(view, path, query, draw, every = usual) {
  const problem = h('div.stack'), gaps = h('div.stack.gaps'), content = h('div.stack', empty('Loading…'));
  let running, loaded = false;
  const start = async () => {
    running?.abort();
    running = new AbortController();
    const signal = AbortSignal.any([view.signal, running.signal]);
    for (let round = 0; ; round++) {
      try {
        const data = await api('GET', path, {query: query(), signal});
        if (signal.aborted) return;
        const drawn = draw(data);
        if (!loaded || round === 0 || getSelection().isCollapsed) redraw(content, drawn);
        fill(problem);
        reportGaps(view, gaps, data.missing);
        loaded = true;
      } catch (error) {
        if (signal.aborted) return;
        fill(problem, failure(error));
        reportGaps(view, gaps);
        const final = error.status >= 400 && error.status < 500;
        if (!loaded || final) fill(content);
        if (final) return;
      }
      if (every === Infinity) return; // only view.update loads it again
      // A rate needs a second reading.
      await pause(round === 0 && every === usual ? 1500 : loaded ? every : Math.min(every, 30000), signal);
    }
  };
  view.onUpdate.push(start);
  start();
  return h('div.stack', problem, gaps, content);
}

export const listQuery = ({query: {sort, page}}) => ({sort, page});

/** A searchable, sortable, paged table. */
export function listing(view, path, columns, whenEmpty, note = () => null, filter = {}) {
  const none = data => data.missing.length > 0 ? 'Nothing in the part that could be read.' :
    view.query.q ? 'Nothing matches the search.' : whenEmpty(data);
  return live(view, path, () => ({q: view.query.q, ...listQuery(view), ...filter}),
    data => [card(null, table(columns, data.items, none(data), view), pager(view, data)), note(data)]);
}

export function modal(style, ...content) {
  const dialog = h(`dialog.${style}`, {onclose: () => dialog.remove()}, content);
  dialog.setAttribute('aria-label', dialog.querySelector('h2').textContent);
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** A dialog that only informs. */
export function report(title, ...content) {
  const dialog = modal('', h('div.stack', h('h2', title), content, h('div.bar.end', button('Close', () => dialog.close()))));
}

/** A form that calls submit(values), and shows its failure. */
export function form(content, buttons, submit) {
  const problem = h('div.stack');
  const element = h('form.stack', {onsubmit: async event => {
    event.preventDefault();
    const go = element.querySelector('[type=submit]');
    go.disabled = true;
    try {
      await submit(Object.fromEntries(new FormData(element)));
    } catch (error) {
      fill(problem, failure(error));
      go.scrollIntoView({block: 'nearest'}); // a tall dialog would hide the failure
    }
    go.disabled = false;
  }}, content, problem, h('div.bar.end', buttons));
  return element;
}

/**
 * A form in a dialog, which closes when submit(values) succeeds. To open another page or dialog, submit returns a function that
 * does so. It is not called if the user has closed the dialog or left the page meanwhile. Results that must not be lost, such
 * as a new password, open directly.
 */
export function ask(title, verb, content, submit, style = 'primary') {
  const buttons = [button('Cancel', () => dialog.close()), h(`button.${style}`, {type: 'submit'}, verb)];
  const dialog = modal('', form([h('h2', title), content], buttons, async values => {
    const address = location.hash;
    const next = await submit(values);
    if (typeof next === 'function' && dialog.open && location.hash === address) next();
    dialog.close();
  }));
  return dialog;
}

/** ask for a change that destroys data. The user has to type the name of a topic or subject. */
export function askByName(title, verb, kind, name, content, submit) {
  const confirm = field(`Type the ${kind}'s name to confirm`, input('confirm', {required: true}));
  return ask(title, verb, [content, confirm], values => {
    if (values.confirm !== name) throw new Failure(`That is not the ${kind}'s name.`);
    return submit(values);
  }, 'danger');
}

/** Fields for a position in a log. positionOf turns their values into the API's form. */
export function positionFields(label, options) {
  const to = select('to', options), extra = h('div.stack');
  to.addEventListener('change', () => fill(extra, {
    offset: field('Offset', input('offset', {type: 'number', min: 0, required: true})),
    time: field(timeLabel, input('time', {type: 'datetime-local', step: 1, required: true})),
  }[to.value]));
  return [field(label, to), extra];
}

export const positionOf = values => values.to === 'time' ? instant(values.time) : values.offset ?? values.to;

/** The beginning of a plan that moves offsets. */
export function planTable(columns, changes) {
  const shown = changes.slice(0, 200);
  return [card(null, table(columns, shown)),
    shown.length < changes.length && muted(`and ${plural(changes.length - shown.length, 'more partition')}`)];
}

export function save(blob, name) {
  const href = URL.createObjectURL(blob);
  h('a', {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), 10000);
}

/** Parses lines of NAME=VALUE. */
export function pairs(text) {
  return text.split(/\r?\n/).filter(line => line.trim()).map(line => {
    const at = line.indexOf('=');
    if (at < 1) throw new Failure(`Write each line as NAME=VALUE: ${line}`);
    return [line.slice(0, at).trim(), line.slice(at + 1)];
  });
}
