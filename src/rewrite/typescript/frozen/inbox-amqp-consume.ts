/**
 * Reads a subscriber such as `channel.consume(queue, async (msg) => { … })` for the inbox. Its delivery says which
 * variable holds the parsed message, and through which variables (`handles`: `msg` and `channel`) it is acknowledged.
 */
import { ts } from '../../../core/typescript.js';
import { lineOf, statementOf, unwrap } from '../../../editing/ast.js';
import { freeName, takenNames } from '../../../editing/scope.js';
import type { SubscriberCodemod } from '../../engine/codemod.js';
import { guarded, refuse } from '../../engine/refusal.js';
import { describe } from '../reading/code/steps.js';
import { mentionsHandle } from './calls.js';
import { planSubscriber } from './inbox/inbox.js';
import type { ExplicitDelivery, SubscriberCode } from './inbox/subscriber.js';

/** Adds the inbox check to the callback of amqplib's `consume`. */
export const inboxAmqpConsume = {
  id: 'inbox-amqp-consume',
  title: "Ask the inbox first, in the transaction of a 'consume' callback",
  plan: (subscriber, context) => guarded(() => planSubscriber(subscriber, context, readDelivery)),
} as const satisfies SubscriberCodemod;

function readDelivery(code: SubscriberCode): ExplicitDelivery {
  const { fn } = code;
  const at = `${code.file}:${lineOf(fn)}`;
  const raw = fn.parameters[0]?.name;
  if (raw === undefined || !ts.isIdentifier(raw))
    refuse(
      'message-part',
      `'${code.name}' (${at}) does not take its message by a name. Take it as the first parameter.`,
    );
  const consume = ts.isCallExpression(fn.parent) ? fn.parent : null;
  const handles = new Set([raw.text]);
  if (consume !== null && ts.isPropertyAccessExpression(consume.expression)) {
    const channel = unwrap(consume.expression.expression);
    if (ts.isIdentifier(channel)) handles.add(channel.text);
  }
  return { ...readBody(code, raw.text, at), handles };
}

/**
 * Finds the one `JSON.parse(msg.content.toString())` of the callback, and its variable. If it has none, a name is
 * chosen.
 */
function readBody(
  code: SubscriberCode,
  raw: string,
  at: string,
): Pick<ExplicitDelivery, 'message' | 'declaration' | 'inline'> {
  const found = code.calls
    .map(({ node }) => node)
    .filter((node) => node.expression.getText() === 'JSON.parse' && mentionsHandle(node, raw));
  const [call] = found;
  if (call === undefined || found.length > 1) {
    const problem =
      call === undefined
        ? `does not read its message with 'JSON.parse(${raw}.content.toString())'`
        : 'reads its message several times';
    refuse(
      'message-shape-unknown',
      `'${code.name}' (${at}) ${problem}, so the source does not show where its eventId is. Read it once, in that way, at the top of the callback.`,
    );
  }
  // The call with any casts and parentheses around it.
  const value = ts.findAncestor(
    call,
    ({ parent }) => !ts.isExpression(parent) || unwrap(parent) !== call,
  ) as ts.Expression;
  const { parent } = value;
  const target = findAssignedTarget(parent);
  if (target !== null && ts.isIdentifier(target))
    return { message: target.text, declaration: statementOf(parent)?.statement ?? null, inline: null };
  if (target !== null || ts.isPropertyAccessExpression(parent))
    refuse('message-part', `${describe(parent)} keeps only parts of the message. Give the whole of it a name first.`);
  return { message: freeName(['message', 'event', 'body'], takenNames(code.fn)), declaration: null, inline: value };
}

/** Returns `x` of `const x = …` or `x = …`. */
function findAssignedTarget(node: ts.Node): ts.Node | null {
  if (ts.isVariableDeclaration(node)) return node.name;
  if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.EqualsToken) return node.left;
  return null;
}
