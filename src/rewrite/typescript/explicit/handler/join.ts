/** The edits that make, store and send an event in a transaction that exists. */
import { applyEdits, type Edit } from '../../../../core/edit.js';
import { ts } from '../../../../core/typescript.js';
import { type StatementList, findIn, isInside, lineOf } from '../../../../editing/ast.js';
import { findDirectives } from '../../../../editing/directives.js';
import { declaredNames, identifiersIn } from '../../../../editing/scope.js';
import { indentAt, reindent } from '../../../../editing/style.js';
import { refuse } from '../../../engine/refusal.js';
import { describe, rangeOf } from '../../shared/trace/trace.js';
import { storeLines } from '../message/emit.js';
import type { HandlerCode, PlannedEvent } from './handler.js';
import { guardMovesBehind } from './region.js';

/** The two statements that make and store an event. All lines but the first are indented. */
export function eventLines(
  { edits, file }: HandlerCode,
  event: PlannedEvent,
  {
    indent,
    manager,
    keyword = 'const ',
  }: { readonly indent: string; readonly manager: string; readonly keyword?: string },
): string {
  const { text, style } = edits.open(file);
  const { node } = event.site.message;
  const message = reindent(edits.rendered(file, rangeOf(node)), indentAt(text, node.getStart()), indent);
  const made = `${keyword}${event.variable} = integrationEvent(${message})${style.semicolon}`;
  return `${made}${style.eol}${storeLines(style, indent, { ...event, manager })}`;
}

/**
 * Removes the directives about a message from a publish that stays. Returns them as the lines before the message's new
 * statement. One for the compiler that stands before the whole publish is about the message if that computes something.
 */
export function takeDirectives({ edits, file }: HandlerCode, { site }: PlannedEvent, indent: string): string {
  const { text, style } = edits.open(file);
  const { statement, message } = site;
  const isComputed = (node: ts.Node): boolean =>
    (ts.isPropertyAccessExpression(node) || ts.isCallOrNewExpression(node)) && lineOf(node) === lineOf(statement);
  const isOfCompiler = text.slice(statement.pos, statement.getStart()).includes('@ts-');
  const owner = isOfCompiler && findIn(message.node, isComputed) !== undefined ? statement : message.node;
  const directives = findDirectives(text, owner);
  if (directives[0] !== undefined) edits.replace(file, { start: directives[0].pos, end: owner.getStart() }, '');
  return directives.map(({ pos, end }) => `${text.slice(pos, end)}${style.eol}${indent}`).join('');
}

/** Puts the statements that make and store an event in the place of its publish, with `rest` after them. */
export function storeInPlace(
  code: HandlerCode,
  event: PlannedEvent,
  { rest = '', ...how }: { readonly manager: string; readonly keyword?: string; readonly rest?: string },
): void {
  const place = rangeOf(event.site.statement);
  const indent = indentAt(code.edits.open(code.file).text, place.start);
  code.edits.replace(code.file, place, eventLines(code, event, { ...how, indent }) + rest);
}

/** The publish statement as it will be: it sends the event. */
export function publishText({ edits, file }: HandlerCode, event: PlannedEvent, indent: string): string {
  const { text } = edits.open(file);
  const { start, end } = rangeOf(event.site.statement);
  const moved = publishEdits(event).map((edit) => ({ ...edit, start: edit.start - start, end: edit.end - start }));
  return reindent(applyEdits(text.slice(start, end), moved), indentAt(text, start), indent);
}

/** Makes a publish send the event, where it stands. */
export function sendEvent({ edits, file }: HandlerCode, event: PlannedEvent): void {
  for (const edit of publishEdits(event)) edits.replace(file, edit, edit.text);
}

function publishEdits({ site, variable, note }: PlannedEvent): readonly Edit[] {
  return [{ ...rangeOf(site.message.node), text: variable }, ...(note.edit === null ? [] : [note.edit])];
}

/** Guards for publishes that leave the statements of a transaction: all but their messages has to mean the same outside. */
export function guardLeave(code: HandlerCode, list: StatementList): void {
  const declared = list.statements.flatMap(declaredNames);
  for (const site of code.publishes) {
    guardMovesBehind(code, site, list, list);
    const name = identifiersIn(site.statement).find(
      (each) => declared.includes(each.text) && !isInside(each, site.message.node),
    );
    if (name !== undefined)
      refuse(
        'no-sound-place',
        `The publish uses ${describe(name)}, which exists only in the transaction. Declare it outside.`,
      );
  }
}

/** Returns whether the publishes stand before the commit. They all have to be on one side of it. */
export function publishesBefore({ name, publishes }: HandlerCode, commit: number): boolean {
  const before = publishes.filter(({ call }) => call.end <= commit);
  if (before.length > 0 && before.length < publishes.length)
    refuse(
      'several-publishes',
      `'${name}' publishes before and behind its commit. Bring the publishes together first.`,
    );
  return before.length > 0;
}
