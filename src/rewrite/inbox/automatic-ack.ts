import { isInFolder } from '../../workspace/paths.js';
import type { CodemodContext } from '../codemod.js';
import type { FunctionNode } from '../source/ast.js';
import { isTestFile, projectOf } from '../source/project.js';

/** Unless it is told otherwise, Nest has RabbitMQ forget a message when it hands it out. An inbox cannot bring that back. */
export function noAckNote(subscriber: FunctionNode, { workspace, service }: CodemodContext): readonly string[] {
  const servers = projectOf(workspace)
    .filesMentioning('Transport.RMQ', service.root)
    .filter((file) => !isTestFile(file) && isInFolder(file, service.root));
  const textOf = (file: string): string => workspace.read(file) ?? '';
  const makesServer = (file: string): boolean => /\b(?:create|connect)Microservice\b/.test(textOf(file));
  const acknowledges = /\back\w*\(/i.test(subscriber.getText());
  // Where the options come from a helper, a subscriber that never acknowledges tells that `noAck` is on.
  const file = servers.find(
    (each) =>
      !/\bnoAck\s*:\s*false\b/.test(textOf(each)) &&
      (makesServer(each) || (!acknowledges && !servers.some(makesServer) && !/ClientsModule/.test(textOf(each)))),
  );
  if (file === undefined) return [];
  return [
    `${file} takes messages of RabbitMQ without 'noAck: false': a crash in the work still loses the message, because the broker forgets it when it hands it out. Set that, and acknowledge behind the transaction: 'context.getChannelRef().ack(context.getMessage())' with '@Ctx() context: RmqContext'.`,
  ];
}
