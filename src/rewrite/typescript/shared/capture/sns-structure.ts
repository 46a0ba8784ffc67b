import { ts } from '../../../../core/typescript.js';
import { snsStructureQuestion } from '../../../engine/questions/messages.js';
import { handlerQuestionId, type PlanState } from '../rules/plan-state.js';
import { follow, propertyOf, toPattern, type Bound } from '../trace/constants.js';
import { describe, type PublishStep } from '../trace/trace.js';

/** SNS delivers a message with a text for each protocol without attributes, so only a text that is a JSON object can carry the id. */
export function checkSnsStructure(state: PlanState, { bus, call, frame }: PublishStep): void {
  const { code, verdict } = state;
  const [argument] = call.arguments;
  if (bus.transport !== 'sns' || argument === undefined) return;
  const request = { node: argument, frame };
  const isStructured =
    toPattern(code, propertyOf(code, request, 'MessageStructure')) === 'json' ||
    /\bMessageStructure\b/.test(follow(code, request).node.getText());
  if (!isStructured) return;
  const serialized = (text: Bound | null): Bound | null => {
    const value = text === null ? null : follow(code, text);
    const isJson =
      value !== null && ts.isCallExpression(value.node) && value.node.expression.getText() === 'JSON.stringify';
    const [node] = isJson ? (value.node as ts.CallExpression).arguments : [];
    if (value === null || node === undefined) return null;
    return { node, frame: value.frame };
  };
  const texts = serialized(propertyOf(code, request, 'Message'));
  const textFor = (protocol: string): Bound | null =>
    texts && (propertyOf(code, texts, protocol) ?? propertyOf(code, texts, 'default'));
  if (['sqs', 'lambda', 'http', 'https', 'firehose'].every((protocol) => serialized(textFor(protocol)) !== null))
    return;
  verdict.decide({ id: handlerQuestionId(state, 'sns-structure'), ...snsStructureQuestion(describe(call)) });
}
