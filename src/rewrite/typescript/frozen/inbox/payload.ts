/**
 * Finds the message parameter of a Nest subscriber, as in `onPlaced(@Payload() event: OrderPlaced)`. The inbox
 * recognises a duplicate by the message's `eventId`, so the parameter must hold the whole message.
 */
import { ts } from '../../../../core/typescript.js';
import { decoratorNames } from '../../../../editing/ast.js';
import { identifiersIn } from '../../../../editing/scope.js';
import { refuse } from '../../../engine/refusal.js';
import { describe } from '../../reading/code/steps.js';
import { parameterDecorator, findStrippedClass } from '../../subscriber-rules/stripped-id.js';
import { withDerived } from './acknowledgements.js';
import type { ExplicitDelivery, SubscriberCode } from './subscriber.js';

/**
 * Returns the name of the parameter that holds the whole message. Refuses unless it is an object that still has its
 * `eventId`.
 */
function payloadName({ name, fn, body, context }: SubscriberCode, decorator: string): string {
  const isDecorated = fn.parameters.some((each) => decoratorNames(each).length > 0);
  const parameter = fn.parameters.find((each) => !isDecorated || decoratorNames(each).includes(decorator));
  const given = parameter === undefined ? undefined : (parameterDecorator(parameter, decorator) ?? undefined);
  // `@Payload('id')` picks one field of the message.
  const picksField = given !== undefined && ts.isStringLiteralLike(given);
  if (parameter === undefined || !ts.isIdentifier(parameter.name) || picksField)
    refuse(
      'message-part',
      `'${name}' does not take its whole message by a name. Take it with '@${decorator}()', so that its eventId can be seen.`,
    );
  // A pipe may make something else out of the message; one that only validates does not.
  const pipe = given?.getText() ?? 'ValidationPipe';
  if (!/^(?:new\s+)?ValidationPipe\b/.test(pipe) || /whitelist\s*:\s*true/.test(pipe))
    refuse('event-id-lost', `The pipe '${pipe}' of '${name}' may take the eventId away. Take the message as it came.`);
  const message = parameter.name.text;
  const type = parameter.type?.getText() ?? 'any';
  const isPrimitiveOrArray = /^(?:number|string|boolean|bigint|(?:Readonly)?Array<[^]*|[^]*\[\]|\[[^]*)$/.test(type);
  if (isPrimitiveOrArray)
    refuse(
      'message-not-object',
      `${describe(parameter)} has no eventId by which a second delivery could be recognised. Let the publisher send an object.`,
    );
  const isUsedAsObject = identifiersIn(body).some(
    ({ text, parent }) =>
      text === message &&
      (ts.isPropertyAccessExpression(parent) ||
        (ts.isVariableDeclaration(parent) && ts.isObjectBindingPattern(parent.name))),
  );
  if (/^(?:any|unknown)$/.test(type) && !isUsedAsObject)
    refuse(
      'message-shape-unknown',
      `The source does not show whether ${describe(parameter)} is an object with an eventId. Declare its type.`,
    );
  const stripped = findStrippedClass(fn, parameter, context)?.name;
  if (stripped !== undefined)
    refuse(
      'event-id-lost',
      `A ValidationPipe with 'whitelist: true' applies to ${describe(stripped)}, which has no 'eventId': it would be gone before the inbox sees it. Add '@IsOptional() @IsUUID() readonly eventId?: string' to it.`,
    );
  return message;
}

/**
 * Returns how a Nest method gets its message. `decorator` marks that parameter, and all others count as ways to
 * acknowledge.
 */
export function readNestDelivery(code: SubscriberCode, decorator: string): ExplicitDelivery {
  const { fn } = code;
  if (decoratorNames(fn).some((name) => name === 'MessagePattern' || name === 'RabbitRPC'))
    refuse(
      'subscriber-result-used',
      `${describe(fn.name ?? fn)} also answers requests, and a duplicate would get no answer. Give the event a method of its own.`,
    );
  const message = payloadName(code, decorator);
  const others = fn.parameters.map(({ name }) => name.getText()).filter((name) => name !== message);
  return { message, declaration: null, inline: null, handles: withDerived(fn, others) };
}
