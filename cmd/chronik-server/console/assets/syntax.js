// Parsers for the tree. A node is a range of the source, so numbers, duplicate keys and the order of keys stay as written.
// They do not recurse, since a value may be nested deeper than the stack allows.

export function isJSON(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function stringEnd(text, start) {
  let at = start + 1;
  while (text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at + 1;
}

/** Returns the root of valid JSON. A node is {start, end, key, children}; key is decoded, and only members have one. */
export function parseJSON(text) {
  const token = /[{}[\]"]|[^\s,:{}[\]"]+/g, open = [{children: []}];
  let key;
  for (let match = token.exec(text); match; match = token.exec(text)) {
    const [found] = match, parent = open.at(-1);
    if (found === '}' || found === ']') {
      open.pop().end = token.lastIndex;
      continue;
    }
    if (found === '"') token.lastIndex = stringEnd(text, match.index);
    if (text[parent.start] === '{' && key === undefined) {
      key = JSON.parse(text.slice(match.index, token.lastIndex));
      continue;
    }
    const node = {start: match.index, end: token.lastIndex, key, children: found === '{' || found === '[' ? [] : null};
    key = undefined;
    parent.children.push(node);
    if (node.children) open.push(node);
  }
  return open[0].children[0];
}

/** Returns the top-level nodes of an indented Protobuf schema. A node is a line, or a block with its first and last line. */
export function parseBlocks(text) {
  const open = [{children: []}];
  for (const match of text.trimEnd().matchAll(/^[ \t]*(.*)/gm)) {
    const [whole, line] = match, end = match.index + whole.length;
    if (open.length > 1 && line.startsWith('}')) {
      Object.assign(open.pop(), {end, last: line});
      continue;
    }
    const node = {start: end - line.length, end, line, children: /^(?!\/[/*]).*\{$/.test(line) ? [] : null};
    open.at(-1).children.push(node);
    if (node.children) open.push(node);
  }
  return open[0].children;
}

/** Replaces JSON's escapes of characters beyond ASCII, for a line of text that may be cut off. */
export const unescapeLetters = text => text.replace(/\\(?:ud[89ab]..\\ud[c-f]..|u....|.)/gi, escape => {
  const decoded = isJSON(`"${escape}"`) ? JSON.parse(`"${escape}"`) : '';
  return decoded > '\x7f' && decoded.isWellFormed() ? decoded : escape;
});
