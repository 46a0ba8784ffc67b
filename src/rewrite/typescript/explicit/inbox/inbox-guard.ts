/** Prints the `isFirstDelivery` check that lets a duplicate skip a subscriber's work. */
import { columns } from '../message/emit.js';
import { freeName, takenNames } from '../../../../editing/scope.js';
import { quoted } from '../../../../editing/style.js';
import type { Delivery, SubscriberCode } from './subscriber.js';

/** What the guard of a subscriber is made of. */
export interface GuardText {
  readonly indent: string;
  /** Expression of the manager whose transaction does the work. */
  readonly manager: string;
  /** Statements that a duplicate runs instead of the work, without indentation. */
  readonly exit: readonly string[];
}

/** `if (!(await isFirstDelivery(manager, event, 'payments.PaymentsController.onOrderPlaced'))) return;`, each line indented. */
export function guardText(code: SubscriberCode, delivery: Delivery, { indent, manager, exit }: GuardText): string {
  const { style } = code.edits.open(code.file);
  const args = [manager, delivery.message, quoted(style, code.consumer)];
  if (code.messageType !== null) args.push(quoted(style, code.messageType));
  const call = `await isFirstDelivery(${args.join(', ')})`;
  const line = `${indent}if (!(${call})) `;
  const lines = exit.map((statement) => `${indent}${style.indent}${statement}${style.eol}`);
  const leave = exit.length === 1 ? exit.join('') : `{${style.eol}${lines.join('')}${indent}}`;
  if (columns(line + (leave.split(style.eol)[0] ?? '')) <= style.width) return line + leave;
  const name = freeName(['isFirst', 'isNew'], takenNames(code.fn));
  const declaration = `${indent}const ${name} = ${call}${style.semicolon}`;
  const broken = [
    `${indent}const ${name} = await isFirstDelivery(`,
    ...args.map(
      (argument, index) => `${indent}${style.indent}${argument}${index < args.length - 1 ? ',' : style.trailingComma}`,
    ),
    `${indent})${style.semicolon}`,
  ];
  const check = columns(declaration) <= style.width ? declaration : broken.join(style.eol);
  return `${check}${style.eol}${indent}if (!${name}) ${leave}`;
}
