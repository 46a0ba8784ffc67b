/** Finds the calls of `dispatch` on what a PHP file declares as a `MessageBusInterface`. A chained call may begin above its method. */
export function findDispatches(file, source) {
  const text = source.replace(/^\s*(?:\/\*[^]*?\*\/|\/\/.*)/gm, (comment) => comment.replace(/[^\n]/g, ' '));
  const names = [...text.matchAll(/\bMessageBusInterface\s+\$(\w+)/g)].map(([, name]) => name);
  if (names.length === 0) return [];
  const call = new RegExp(`\\$(this\\s*->\\s*)?(${names.join('|')})\\s*\\??->\\s*dispatch\\s*\\(`, 'g');
  const lineAt = (offset) => text.slice(0, offset).split('\n').length;
  // A parameter of another type may have the same name.
  const isBus = ({ 1: self, 2: name, index }) =>
    self !== undefined ||
    [...text.slice(0, index).matchAll(new RegExp(`\\b([A-Z]\\w*) +\\$${name}\\b`, 'g'))].at(-1)?.[1] ===
      'MessageBusInterface';
  return [...text.matchAll(call)]
    .filter(isBus)
    .map(({ 0: match, index }) => ({ file, line: lineAt(index), lastLine: lineAt(index + match.length) }));
}

/** Names the lists of a scan that have a call. One on the way to a finding's publish counts only if it is in no other list. */
export function listsAt({ findings, safe, unresolved }, call) {
  const isAt = ({ file, line }) => file === call.file && call.line <= line && line <= call.lastLine;
  const lists = Object.entries({ findings: findings.map(({ publish }) => publish), safe, unresolved }).flatMap(
    ([name, places]) => (places.some(isAt) ? name : []),
  );
  return lists.length === 0 && findings.some(({ publish }) => publish.path.some(isAt)) ? ['findings'] : lists;
}
