/**
 * Adds a comment above each generated option whose name does not explain it, since a reviewer reads a patch without the
 * manual:
 *
 *   // Only the last write commits together with the event.
 *   protection: 'last-write',
 *
 * It works on the text after the rewrite, and leaves alone the calls that the file had before.
 */
import { ts } from '../../../../core/typescript.js';
import { callsIn, walk } from '../../../../editing/ast.js';
import { parse } from '../../../../editing/edits.js';
import { indentAt, printWidth, styleOf } from '../../../../editing/style.js';
import type { Change } from '../../../../workspace/sink.js';
import type { Workspace } from '../../../../workspace/workspace.js';

/** By the option's name, or its name and value. The first argument of `sendAs` counts as an option. */
const MEANINGS: ReadonlyMap<string, string> = new Map([
  ['quiet', 'Stores the event, and never rolls a write back.'],
  ['protection=gap', 'A crash before the event is stored still loses it.'],
  ['protection={}', "A crash can still lose the events with 'gap'."],
  ['protection=conditional', 'The last write commits with the event, unless the run waits for an outside call.'],
  ['protection=last-write', 'Only the last write commits together with the event.'],
  ['recover', 'Recovery sends the event if the broker is down.'],
  ['holds=none', 'No write commits together with the event.'],
  ['holds=until-send', 'Writes after the first send commit by themselves.'],
  ['holdsOnly', 'The last write and each query after it need holdWrites.'],
  ['holdWrites', "Runs in the transaction that stores the caller's event."],
  ['outsideScope', 'Other requests share this limiter, so it runs outside the scope.'],
  ['harmless', 'This call may run before the write has committed.'],
  ['send', 'No caller gets the error of this send, so it is logged.'],
  ['defer', 'These sends wait, so that all events commit with the write.'],
  ['sendFirst', 'The event is sent first, and stored afterwards.'],
  ['withdraw', 'A failed send throws, and its stored event is deleted.'],
  ['inTransaction=true', 'The sends follow the commit of the open transaction.'],
  ['inTransaction=false', 'The sends wait for no open transaction.'],
  ['notesSend', 'noteSend records on the stored event that it was sent.'],
  ['isGuarded', 'The event is stored even while the client is missing.'],
  ['storedCall', 'This call is stored with its arguments, and may be repeated.'],
  ['storeAhead', 'The event is stored now, and sent when the callback is called.'],
  ['events=[]', 'The code that this calls stores its own events.'],
  ['savepoints', 'A caught query error does not abort the transaction.'],
  ['retry', 'After a deadlock or a write conflict, the work runs again.'],
  ['keep', 'After an error, the writes so far still commit.'],
  ['idleMs', 'The transaction stays open this long during a call.'],
  ['sendAs=recovered', 'If the broker is down, this does not throw: the event is sent later.'],
  ['sendAs=withdrawn', 'The code gets the error of a failed send; no event follows.'],
  ['sendAs=parallel', 'These sends start together, after the commit.'],
  ['sendAs=awaited', 'The handler gets the error of this send.'],
  ['sendAs=caught', 'No caller gets the error of this send, so it is logged.'],
  ['sendAs=unawaited', 'The handler does not wait for this send.'],
]);

/** Such a comment applies to the next line. */
const LINE_DIRECTIVE = /@ts-|disable-next-line|-ignore\b/;

/** Adds a comment above each line with such an option that a change adds. */
export function explainOptions(workspace: Workspace, change: Change): Change {
  const { file, before, after } = change;
  if (before === null || after === null || !/\.[cm]?[jt]sx?$/.test(file)) return change;
  const { eol, width } = styleOf(before, printWidth(workspace, file));
  const known = new Set(findOptions(file, before).map(({ call }) => keyOf(call)));
  let text = after;
  for (const { option, call, meaning } of findOptions(file, after).toReversed()) {
    const start = after.lastIndexOf('\n', option.getStart()) + 1;
    const lineAbove = after.slice(after.lastIndexOf('\n', start - 2) + 1, start);
    if (known.has(keyOf(call))) continue;
    if (LINE_DIRECTIVE.test(lineAbove) || isInText(option, start)) continue;
    if (readCommentAbove(after, start).includes(meaning)) continue;
    const indent = indentAt(after, option.getStart());
    const lines = wrap(meaning, width - indent.length - 3).map((line) => `${indent}// ${line}${eol}`);
    text = `${text.slice(0, start)}${lines.join('')}${text.slice(start)}`;
  }
  return { ...change, after: text };
}

/** Returns the lines of the comment that explains an option, or null if it has none. */
export function findOptionComment(
  call: ts.CallExpression,
  option: ts.Node,
): { readonly start: number; readonly end: number } | null {
  const meaning = listOptions(call).find((each) => each.option === option)?.meaning;
  if (meaning === undefined) return null;
  const { text } = call.getSourceFile();
  const above = text.slice(0, text.lastIndexOf('\n', option.getStart()) + 1);
  const words = meaning.replaceAll(' ', String.raw`\s+(?:// )?`);
  const match = new RegExp(String.raw`[ \t]*// ${words}\r?\n(?=(?:[ \t]*//.*\r?\n)*$)`).exec(above);
  return match && { start: match.index, end: match.index + match[0].length };
}

/** Returns the text of the line comments directly above a line. */
function readCommentAbove(text: string, lineStart: number): string {
  const lines = text.slice(0, lineStart).trimEnd().split('\n');
  const comments = lines.slice(lines.findLastIndex((line) => !line.trimStart().startsWith('//')) + 1);
  return comments.map((line) => line.trim().replace(/^\/\/ ?/, '')).join(' ');
}

interface Option {
  readonly option: ts.Node;
  readonly call: ts.CallExpression;
  readonly meaning: string;
}

function findOptions(file: string, text: string): readonly Option[] {
  const mention =
    /[dD]ualPublish\(|[wW]ithOutbox\(|captureCall\(|sendAs\(|storedCall\(|storeAhead\(|holdWrites\(|harmless\(|outsideScope\(/;
  if (!mention.test(text)) return [];
  const found = callsIn(parse(file, text)).flatMap(listOptions);
  return found.toSorted((one, other) => one.option.getStart() - other.option.getStart());
}

function listOptions(call: ts.CallExpression): readonly Option[] {
  if (!ts.isIdentifier(call.expression)) return [];
  const explain = (option: ts.Node, name: string, value: ts.Node | undefined): readonly Option[] => {
    const meaning =
      MEANINGS.get(name) ?? MEANINGS.get(`${name}=${value?.getText().replace(/['"]|(?<=^\{)[^]*(?=\})/g, '')}`);
    if (meaning === undefined) return [];
    return [{ option, call, meaning }];
  };
  if (/^(?:sendAs|storedCall|storeAhead|holdWrites|harmless|outsideScope)$/.test(call.expression.text))
    return explain(call, call.expression.text, call.arguments[0]);
  if (!/^(?:[dD]ualPublish|[wW]ithOutbox|captureCall)$/.test(call.expression.text)) return [];
  const [first] = call.arguments;
  const routes = first !== undefined && ts.isArrowFunction(first) ? first.body : first;
  const options = call.arguments
    .filter(ts.isObjectLiteralExpression)
    .flatMap(({ properties }) => properties.filter(ts.isPropertyAssignment))
    .flatMap((option) => explain(option, option.name.getText(), option.initializer));
  return [...explain(call, 'events', routes), ...options];
}

/** Tells a call from the others of its file, whatever its layout, its stage and the captures that are added inside it. */
function keyOf(call: ts.CallExpression): string {
  const fnText = ts.findAncestor(call, (node) => ts.isFunctionDeclaration(node) || ts.isClassElement(node))?.getText();
  // The enclosing function's text up to its parameters, without decorators.
  const head = /^[^(]*/.exec(fnText?.replace(/^(?:\s*@[^]*?\)\s*\n)+/, '') ?? '')?.[0] ?? '';
  const isLiteral = (node: ts.Node): boolean => ts.isObjectLiteralExpression(node) || ts.isArrayLiteralExpression(node);
  const last = call.arguments.findLast(isLiteral) ?? call;
  const options = call.getText().slice(0, last.end - call.getStart());
  return `${head} ${options.replace(/\/\/.*|[\s,'"]|dual-publish|outbox-only/g, '')}`;
}

/** True if a line begins inside a template or JSX, where `//` is no comment. */
function isInText(node: ts.Node, lineStart: number): boolean {
  let isInside = false;
  walk(node.getSourceFile(), (each) => {
    if (each.getStart() >= lineStart || each.end <= lineStart) return false;
    isInside ||= ts.isTemplateLiteral(each) || ts.isJsxElement(each) || ts.isJsxFragment(each);
    return true;
  });
  return isInside;
}

function wrap(sentence: string, width: number): readonly string[] {
  return sentence.match(new RegExp(String.raw`\S.{0,${Math.max(width, 20) - 1}}(?=\s|$)`, 'g')) ?? [];
}
