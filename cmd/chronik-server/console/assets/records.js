// Browsing, searching and tailing are one loop of bounded requests, each continuing at the previous one's cursor.

import {api, pause, topicPath} from './api.js';
import {action, ask, badge, button, bytes, card, count, failure, field, fill, h, input, instant, link, missing, modal,
  muted, pairs, plural, redraw, select, table, time, toast} from './ui.js';

const pageSize = 50;
const maxRows = 500;

const hex = data => [...data].map(c => c.charCodeAt(0).toString(16).padStart(2, '0')).join(' ');

function hexDump(data) {
  const lines = [];
  for (let at = 0; at < data.length; at += 16) {
    const part = data.slice(at, at + 16);
    lines.push(`${at.toString(16).padStart(6, '0')}  ${hex(part).padEnd(47)}  ${part.replace(/[^ -~]/g, '.')}`);
  }
  return lines.join('\n');
}

/** Indents JSON token by token, since parsing it would round large numbers. */
function pretty(text) {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const line = () => `\n${'  '.repeat(Math.min(depth, 32))}`;
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, token => {
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') {
      depth--;
      return line() + token;
    }
    if (['{', '[', ','].includes(token)) return token + line();
    return token === ':' ? ': ' : token.trim();
  });
}

function preview(blob) {
  if (!blob) return muted('null');
  if (blob.base64) return [badge('binary'), h('code', hex(atob(blob.base64).slice(0, 40)))];
  return blob.text ? h('code', blob.text.slice(0, 200)) : muted('empty');
}

const whole = blob => blob.base64 ? h('pre.hex', hexDump(atob(blob.base64))) : h('pre', pretty(blob.text));

function details(topic, r) {
  const problem = h('div.stack');
  const save = async part => {
    try {
      const path = `${topicPath(topic)}/partitions/${r.partition}/records/${r.offset}/${part}`;
      const href = URL.createObjectURL(await api('GET', path, {file: true}));
      h('a', {href, download: `${topic}-${r.partition}-${r.offset}-${part}.bin`}).click();
      setTimeout(() => URL.revokeObjectURL(href), 10000);
    } catch (error) {
      fill(problem, failure(error));
    }
  };
  const section = (title, part, blob) => h('div', h('h3', title, blob?.size > 0 && [` · ${bytes(blob.size)} · `,
    blob.truncated && 'only the beginning is shown · ', button(`Download ${part}`, () => save(part), 'link')]),
  blob?.size ? whole(blob) : preview(blob));
  const dialog = modal('wide', h('div.stack',
    h('h2', `Partition ${r.partition}, offset ${r.offset}`),
    h('div', muted(`${time(r.timestamp_ms)} `), marks(r),
      link('/topic', {name: topic, partition: r.partition, from: r.offset}, 'Link to this record')),
    h('div', section('Key', 'key', r.key), section('Value', 'value', r.value), r.header_count > 0 && [
      h('h3', r.headers.length < r.header_count ? `First ${r.headers.length} headers` : 'Headers'),
      table([['Name', x => x.key, 'wrap'],
        ['Value', x => x.value?.text ? h('code', x.value.text, x.value.truncated && '…') : preview(x.value), 'wrap'],
      ], r.headers)]),
    problem, h('div.bar.end', button('Close', () => dialog.close()))));
}

const marks = r => [
  !r.value && badge('tombstone', 'warning'),
  r.transaction === 'aborted' && badge('aborted', 'critical'),
  r.transaction === 'unstable' && badge('may be uncommitted', 'warning'),
  r.value?.truncated && badge(`cut from ${bytes(r.value.size)}`),
  r.header_count > 0 && badge(plural(r.header_count, 'header')),
];

function produce(topic, done) {
  ask(`Produce to ${topic}`, 'Produce', [
    field('Key', input('key', {placeholder: 'None'})),
    field('Value', h('textarea', {name: 'value', rows: 6})),
    h('label', input('tombstone', {type: 'checkbox'}), ' Send a tombstone instead of the value'),
    field('Headers, one NAME=VALUE per line', h('textarea', {name: 'headers', rows: 2})),
    field('Partition', input('partition', {type: 'number', min: 0, placeholder: 'Chosen by the key'})),
  ], async ({key, value, tombstone, headers, partition}) => {
    const at = await api('POST', `${topicPath(topic)}/records`, {body: {
      key: key ? {text: key} : null, value: tombstone ? null : {text: value},
      headers: pairs(headers).map(([name, text]) => ({key: name, value: {text}})),
      partition: partition ? Number(partition) : null}});
    toast(`Written to partition ${at.partition} at offset ${at.offset}`);
    done();
  });
}

function controls(view, ...buttons) {
  const {from = 'newest', partition, q} = view.query;
  const kind = /^\d+$/.test(from) ? 'offset' : Date.parse(from) ? 'time' : from;
  const start = select('from', [['newest', 'Newest'], ['start', 'Oldest'], ['offset', 'Offset'], ['time', 'Time'],
    ['end', 'Live tail']], kind);
  const offset = input('offset', {type: 'number', min: 0, required: true, value: kind === 'offset' && from});
  const at = input('time', {type: 'datetime-local', step: 1, required: true, max: '9999-12-31T23:59:59',
    value: time(kind === 'time' ? from : Date.now() - 600000).replace(' ', 'T')});
  const text = input('q', {type: 'search', placeholder: 'Text in key, value or headers', value: q});
  const extra = h('div.stack');
  const choose = () => fill(extra, {offset: field('Offset', offset), time: field('Time', at)}[start.value]);
  choose();
  const element = h('form.bar.fields', {onsubmit: event => {
    event.preventDefault();
    const values = Object.fromEntries(new FormData(element));
    view.update({partition: values.partition, q: values.q,
      from: values.from === 'time' ? instant(values.time) : values.offset ?? values.from});
  }}, field('From', start), extra,
  field('Partition', input('partition', {type: 'number', min: 0, max: 999999, placeholder: 'All', value: partition})),
  field('Search', text), h('button.primary', {type: 'submit'}, 'Show'), buttons);
  start.addEventListener('change', () => {
    choose();
    if (!extra.firstChild) element.requestSubmit();
  });
  return element;
}

export function recordsTab(view, topic) {
  const problem = h('div.stack'), list = h('div'), status = h('div.bar.status');
  const columns = [
    ['Offset', r => button(String(r.offset), () => details(topic, r), 'link'), 'number'],
    ['Partition', r => r.partition, 'number.optional'],
    ['Time', r => time(r.timestamp_ms), 'optional'],
    ['Key', r => preview(r.key)],
    ['Value', r => [marks(r), r.value && preview(r.value)]],
  ];
  // pages are adjacent responses, oldest first. older is the direction of the last read.
  let running, pages, scanned, older, incomplete;
  const rows = () => pages.flatMap(page => page.records);
  const left = back => (back ? pages[0]?.earlier : pages.at(-1)?.remaining) ?? 0;

  const whenEmpty = (busy, cancelled) => {
    const {from, q} = view.query, tail = from === 'end';
    if (busy) return tail ? 'Waiting for new records…' : 'Reading…';
    if (cancelled) return tail ? 'Paused.' : 'Cancelled before a record was found.';
    if (incomplete) return 'No records in the partitions that could be read.';
    if (left(true) + left(false) > 0) return q ? 'No record from here on contains this text.' : 'No records from here on.';
    return q ? 'No record contains this text.' : 'No records here yet.';
  };

  const draw = (busy, cancelled) => {
    const {from = 'newest', q} = view.query, tail = from === 'end', newestFirst = tail || from === 'newest';
    const all = rows(), resume = () => read(older);
    const more = back => !busy && !tail && (cancelled && back === older ? button('Continue', resume) :
      (left(back) > 0 || !back && newestFirst) && button(back ? 'Load older' : 'Load newer', () => read(back)));
    const below = more(newestFirst);
    redraw(list, table(columns, newestFirst ? all.toReversed() : all, whenEmpty(busy, cancelled)),
      below && h('div.pager', below));
    const stop = () => {
      running.abort();
      draw(false, true);
    };
    redraw(status, busy && button(tail ? 'Pause' : 'Cancel', stop), more(!newestFirst),
      !busy && tail && button('Resume', resume),
      busy && (tail ? badge('live', 'ok') : h('progress', {max: scanned + left(older) || 1, value: scanned})),
      muted(`${plural(all.length, 'record')} shown${q ? `, ${count(scanned)} searched` : ''}` +
        `${left(older) > 0 ? `, ${plural(left(older), 'offset')} to go` : ''}`));
  };

  /** Adds a page at one end, and drops whole pages at the other, so that both cursors stay exact. */
  const attach = page => {
    const {before, earlier, cursor, remaining} = page;
    if (pages.length > 0 && page.records.length === 0) {
      Object.assign(pages.at(older ? 0 : -1), older ? {before, earlier} : {cursor, remaining});
    } else {
      pages = older ? [page, ...pages] : [...pages, page];
    }
    while (rows().length > maxRows) {
      const [dropped] = pages.splice(older ? -1 : 0, 1);
      if (older) pages.at(-1).remaining ||= dropped.records.length;
    }
  };

  async function read(back) {
    running?.abort();
    running = new AbortController();
    older = back;
    const signal = AbortSignal.any([view.signal, running.signal]);
    const {from, partition, q} = view.query, tail = from === 'end', side = back ? 'before' : 'cursor';
    draw(true);
    for (let found = 0; ;) {
      const at = pages.at(back ? 0 : -1)?.[side];
      let page;
      try {
        page = await api('GET', `${topicPath(topic)}/records`, {query: {partition, q, from, [side]: at}, signal});
      } catch (error) {
        if (signal.aborted) return;
        fill(problem, failure(error));
        draw(false);
        if (rows().length === 0) fill(list, h('div.padded', button('Try again', () => read(back))));
        return;
      }
      if (signal.aborted) return;
      if (!at) pages = [];
      attach(page);
      scanned += page.scanned;
      found += page.records.length;
      incomplete = page.missing.length > 0;
      fill(problem, missing(page.missing));
      const stuck = page[side] === at, behind = !stuck && left(back) > 0, more = tail || behind && found < pageSize;
      if (!tail || !stuck) draw(more);
      if (!more) return;
      await pause(tail ? (behind ? 100 : 1000) : 0, signal);
    }
  }

  const restart = () => {
    [pages, scanned] = [[], 0];
    read((view.query.from ?? 'newest') === 'newest');
  };
  view.onUpdate.push(restart);
  restart();
  const produced = () => view.query.from === 'end' || restart();
  return [controls(view, action('Produce a record', () => produce(topic, produced))), problem, card(null, status, list)];
}
