// Browsing, searching and tailing are one loop of bounded requests, each continuing at the previous one's cursor.

import {api, pause, topicPath} from './api.js';
import {exportSearch} from './export.js';
import {produce, resend} from './produce.js';
import {formatName} from './schemas.js';
import {action, badge, button, bytes, card, count, failure, field, fill, h, input, instant, link, localTime, missing,
  modal, muted, notice, plural, redraw, save, select, table, time, timeLabel} from './ui.js';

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
  if (blob.base64) return [badge('binary'), h('code', hex(atob(blob.base64).slice(0, 40)), blob.size > 40 && ' …')];
  return blob.text ? h('code', blob.text.slice(0, 200), blob.text.length > 200 && '…') : muted('empty');
}

const timestamp = r => r.timestamp_ms === -1 ? 'no timestamp' : time(r.timestamp_ms);
const problemBadge = (text, title) => h('span.badge.warning', {title}, text);
const readable = (blob, decoded) => [decoded?.error && problemBadge('not decoded', decoded.error), preview(decoded?.json ?? blob)];

const whole = blob => blob.base64 ? h('pre.hex', hexDump(atob(blob.base64))) : h('pre', pretty(blob.text));

function details(topic, r, context, sendAgain) {
  const problem = h('div.stack');
  const download = async (part, decode) => {
    try {
      const path = `${topicPath(topic)}/partitions/${r.partition}/records/${r.offset}/${part}`;
      save(await api('GET', path, {query: {decode, context}, file: true}),
        `${topic}-${r.partition}-${r.offset}-${part}.${decode ? 'json' : 'bin'}`);
    } catch (error) {
      fill(problem, failure(error));
    }
  };
  const section = (title, part, blob) => {
    const decoded = r[`decoded_${part}`], json = decoded?.json;
    return h('div', h('h3', title, blob?.size > 0 && [` · ${bytes(blob.size)} · `,
      (json ?? blob).truncated && 'only the beginning is shown · ', button(`Download ${part}`, () => download(part), 'link'),
      json && [' · ', button('Download as JSON', () => download(part, true), 'link')]]),
    decoded?.error && notice('warning', `Not decoded: ${decoded.error}`),
    json ? [whole(json), h('details', h('summary.muted', `Bytes: ${formatName(decoded.type)} ${decoded.name ?? ''}, `,
      `schema ${decoded.schema_guid ?? decoded.schema_id}`), whole(blob))] : blob?.size ? whole(blob) : preview(blob));
  };
  const dialog = modal('wide', h('div.stack',
    h('h2', `Partition ${r.partition}, offset ${r.offset}`),
    h('div', muted(`${timestamp(r)} `), marks(r),
      link('/topic', {name: topic, partition: r.partition, from: r.offset, context}, 'Link to this record')),
    h('div', section('Key', 'key', r.key), section('Value', 'value', r.value), r.header_count > 0 && [
      h('h3', r.headers.length < r.header_count ? `First ${r.headers.length} headers` : 'Headers'),
      table([['Name', x => headerName(r, x), 'wrap'],
        ['Value', x => x.value?.text ? h('code', x.value.text, x.value.truncated && '…') : preview(x.value), 'wrap'],
      ], r.headers)]),
    problem, h('div.bar.end', button('Close', () => dialog.close()), action('Send again', () => {
      dialog.close();
      sendAgain();
    }))));
}

const marks = r => [
  !r.value && badge('tombstone', 'warning'),
  r.transaction === 'aborted' && badge('aborted', 'critical'),
  r.transaction === 'unstable' && badge('may be uncommitted', 'warning'),
  r.value?.truncated && badge(`cut from ${bytes(r.value.size)}`),
  r.header_count > 0 && badge(plural(r.header_count, 'header')),
];

function controls(view, ...buttons) {
  const {from = 'newest', partition, q, where, columns, decode} = view.query;
  const kind = /^\d+$/.test(from) ? 'offset' : Date.parse(from) ? 'time' : from;
  const start = select('from', [['newest', 'Newest'], ['start', 'Oldest'], ['offset', 'Offset'], ['time', 'Time'],
    ['end', 'Live tail']], kind);
  const offset = input('offset', {type: 'number', min: 0, required: true, value: kind === 'offset' && from});
  const at = input('time', {type: 'datetime-local', step: 1, required: true, max: '9999-12-31T23:59:59',
    value: localTime(kind === 'time' ? from : Date.now() - 600000).replace(' ', 'T')});
  const text = input('q', {type: 'search', placeholder: 'Text in key, value or headers', value: q});
  const extra = h('div.stack');
  const choose = () => fill(extra, {offset: field('Offset', offset), time: field(timeLabel, at)}[start.value]);
  choose();
  const element = h('form.bar.fields', {onsubmit: event => {
    event.preventDefault();
    const values = Object.fromEntries(new FormData(element));
    view.update({partition: values.partition, q: values.q, where: values.where, columns: values.columns, decode: values.decode,
      from: values.from === 'time' ? instant(values.time) : values.offset ?? values.from});
  }}, field('From', start), extra,
  field('Partition', input('partition', {type: 'number', min: 0, max: 999999, placeholder: 'All', value: partition})),
  field('Search', text), field('Show as', select('decode', [['', 'Decoded'], ['false', 'Bytes']], decode)),
  h('button.primary', {type: 'submit'}, 'Show'), buttons,
  h('div.pair',
    field('Filter', input('where', {placeholder: 'value.amount > 100 && key == "a"', spellcheck: 'false', value: where})),
    field('Columns', input('columns', {placeholder: 'key, value.id, value.amount', spellcheck: 'false', value: columns}))));
  start.addEventListener('change', () => {
    choose();
    if (!extra.firstChild) element.requestSubmit();
  });
  return element;
}

export function recordsTab(view, topic, described) {
  const problem = h('div.stack'), list = h('div'), status = h('div.bar.status');
  const shown = (r, part) => readable(r[part], view.query.decode === 'false' ? null : r[`decoded_${part}`]);
  const cell = ({value, error}) => error ? problemBadge('error', error) : preview(value);
  const open = r => details(topic, r, view.query.context, async () => resend(topic, r, (await described).mirror, produced));
  const columns = chosen => [
    ['Offset', r => button(String(r.offset), () => open(r), 'link'), 'number'],
    ['Partition', r => r.partition, 'number.optional'],
    ['Time', timestamp, 'optional'],
    ...chosen ? [...chosen.map((name, i) => [name, r => cell(r.cells[i])]), ['', marks]] :
      [['Key', r => shown(r, 'key'), 'key'], ['Value', r => [marks(r), r.value && shown(r, 'value')], 'rest']],
  ];
  // pages are adjacent responses, oldest first. older is the direction of the last read.
  let running, pages, scanned, older, incomplete, unevaluated, filterError;
  const rows = () => pages.flatMap(page => page.records);
  const left = back => (back ? pages[0]?.earlier : pages.at(-1)?.remaining) ?? 0;

  const whenEmpty = (busy, cancelled) => {
    const {from, q, where} = view.query, tail = from === 'end';
    if (busy) return tail ? 'Waiting for new records…' : 'Reading…';
    if (cancelled) return tail ? 'Paused.' : 'Cancelled before a record was found.';
    if (incomplete) return 'No records in the partitions that could be read.';
    if (where) return `No record ${left(true) + left(false) > 0 ? 'from here on ' : ''}matches the filter.`;
    if (left(true) + left(false) > 0) return q ? 'No record from here on contains this text.' : 'No records from here on.';
    return q ? 'No record contains this text.' : 'No records here yet.';
  };

  const draw = (busy, cancelled) => {
    const {from = 'newest', q, where} = view.query, tail = from === 'end', newestFirst = tail || from === 'newest';
    const all = rows(), resume = () => read(older);
    const toGo = back => left(back) > 0 && muted(`${plural(left(back), back ? 'older offset' : 'newer offset')} to go`);
    const more = back => !busy && !tail && (cancelled && back === older ? [button('Continue', resume), toGo(back)] :
      (left(back) > 0 || !back && newestFirst) && [button(back ? 'Load older' : 'Load newer', () => read(back)), toGo(back)]);
    const below = more(newestFirst);
    redraw(list, table(columns(pages[0]?.columns), newestFirst ? all.toReversed() : all, whenEmpty(busy, cancelled)),
      below && h('div.bar.pager', below));
    const stop = () => {
      running.abort();
      draw(false, true);
    };
    redraw(status, busy && button(tail ? 'Pause' : 'Cancel', stop), more(!newestFirst),
      !busy && tail && button('Resume', resume),
      busy && (tail ? badge('live', 'ok') : h('progress', {max: scanned + left(older) || 1, value: scanned})),
      (busy || tail) && toGo(older),
      h('span.muted.total', `${plural(all.length, 'record')} shown${q || where ? `, ${count(scanned)} searched` : ''}`));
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

  function search() {
    const {from, partition, q, where, context, decode} = view.query;
    return {from, partition, q, where, context, columns: view.query.columns, decode: decode || 'true'};
  }

  async function read(back) {
    running?.abort();
    running = new AbortController();
    older = back;
    const signal = AbortSignal.any([view.signal, running.signal]);
    const query = search(), tail = query.from === 'end', side = back ? 'before' : 'cursor';
    draw(true);
    for (let found = 0; ;) {
      const at = pages.at(back ? 0 : -1)?.[side];
      let page;
      try {
        page = await api('GET', `${topicPath(topic)}/records`, {query: {...query, [side]: at}, signal});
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
      unevaluated += page.unevaluated ?? 0;
      filterError ??= page.filter_error;
      fill(problem, missing(page.missing), unevaluated > 0 &&
        notice('warning', `Skipped ${plural(unevaluated, 'record')} for which the filter failed, such as ${filterError}`));
      const stuck = page[side] === at, behind = !stuck && left(back) > 0, more = tail || behind && found < pageSize;
      if (!tail || !stuck) draw(more);
      if (!more) return;
      await pause(tail ? (behind ? 100 : 1000) : 0, signal);
    }
  }

  const restart = () => {
    [pages, scanned, unevaluated, filterError] = [[], 0, 0, null];
    read((view.query.from ?? 'newest') === 'newest');
  };
  view.onUpdate.push(restart);
  restart();
  const produced = () => view.query.from === 'end' || view.update({});
  const writes = h('div');
  described.then(t => fill(writes, !t.mirror && action('Produce a record', () => produce(view, topic, produced))));
  return [controls(view, button('Export', () => exportSearch(topic, search())), writes), problem, card(null, status, list)];
}

// JSON has replaced the bytes of a name that are not UTF-8.
function headerName(record, header) {
  const base64 = header.key.includes('\ufffd') && record.header_keys_base64?.[record.headers.indexOf(header)];
  return base64 ? preview({base64, size: atob(base64).length}) : header.key;
}
