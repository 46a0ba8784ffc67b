/** Warns of the parts of a publish that its row cannot keep, so that a copy from recovery or the relay may differ. */
import type { Finding } from '../../../core/finding.js';
import { note, type Note } from '../../../core/note.js';
import { isTestFile } from '../../../editing/project.js';
import type { Code } from '../reading/code/code.js';

const UNKEPT = [
  {
    bus: 'nest-clientproxy',
    word: '@nestjs/microservices',
    pattern:
      /\bextends Client(?:Proxy|Kafka|RMQ|Mqtt|Nats|Redis|TCP)\b[^]*\b(?:emit|dispatchEvent)\b|\.setOnDispatchHook\(/,
    describe: (file: string) =>
      `A row does not keep what the client's own code in ${file} does to a message. For a resend, that code and its serializer get parsed JSON, outside the request. Check that they need no Date, class or request state.`,
  },
  {
    bus: 'aws-eventbridge',
    word: 'EndpointId',
    pattern: /\bEndpointId\b/,
    describe: (file: string) =>
      `A row does not keep the EndpointId in ${file}. Check that a resend may go to the bus in the client's region.`,
  },
];

export function unkeptNotes({ project }: Code, findings: readonly Finding[]): readonly Note[] {
  return UNKEPT.flatMap(({ bus, word, pattern, describe }) => {
    if (!findings.some(({ publish }) => publish.bus === bus)) return [];
    const file = project
      .filesMentioning(word)
      .find((each) => !isTestFile(each) && pattern.test(withoutComments(project.source(each)?.text ?? '')));
    return file === undefined ? [] : [note('task', describe(file))];
  });
}

/** A part that only a comment names is not in use. */
function withoutComments(text: string): string {
  return text.replaceAll(/^\s*(?:\/\/|\/?\*).*$/gm, '');
}
