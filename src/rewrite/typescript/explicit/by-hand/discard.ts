/** Puts the code from an event's transaction to its `send` into `try { … } finally { await event.discard(); }`. */
import { ts } from '../../../../core/typescript.js';
import { callsIn, isInside, statementOf } from '../../../../editing/ast.js';
import { parse } from '../../../../editing/edits.js';
import { declaredNames, referencedNames } from '../../../../editing/scope.js';
import type { TextStyle } from '../../../../editing/style.js';
import { findEventOf, isEventCall } from '../../reading/code/event-syntax.js';
import { toBlock } from '../../writing/edits/wrap.js';
import { indentOf } from '../statements.js';

/** `names` are those of events that have no route yet. */
export function addDiscards(file: string, text: string, names: readonly string[], style: TextStyle): string {
  return names.reduce((current, name) => addDiscard(parse(file, current), name, style), text);
}

function addDiscard(source: ts.SourceFile, name: string, style: TextStyle): string {
  const { text } = source;
  const isWanted = ({ parent, arguments: [routes] }: ts.CallExpression): boolean =>
    routes?.getText() === '[]' && ts.isVariableDeclaration(parent) && parent.name.getText() === name;
  const event = callsIn(source).filter(isEventCall).find(isWanted);
  const place = event && statementOf(event);
  if (event === undefined || place == null) return text;
  const later = place.list.statements.filter(({ pos }) => pos >= place.statement.end);
  const send = callsIn(place.list).findLast((call) => findEventOf(call, 'send') === event);
  let count = later.findIndex((each) => send !== undefined && isInside(send, each)) + 1;
  // A block would hide what it declares from the code after it.
  for (let at = 0; at < count; at += 1) {
    const declared = declaredNames(later[at] ?? place.statement);
    count = Math.max(count, later.findLastIndex((each) => declared.some((one) => referencedNames(each).has(one))) + 1);
  }
  const [first, last] = [later[0], later[count - 1]];
  if (first === undefined || last === undefined) return text;
  const start = ts.getLeadingCommentRanges(text, first.pos)?.[0]?.pos ?? first.getStart();
  const end = ts.getTrailingCommentRanges(text, last.end)?.at(-1)?.end ?? last.end;
  const indent = indentOf(place.statement);
  const cleanUp = toBlock(`await ${name}.discard()${style.semicolon}`, indent, style);
  return `${text.slice(0, start)}try ${toBlock(text.slice(start, end), indent, style)} finally ${cleanUp}${text.slice(end)}`;
}
