import { expect, it } from 'vitest';
import { actsAtDispatch } from '../../../src/rewrite/php/reading/trace/middleware.js';

const [stamp, passOn, work] = [
  '$envelope->last(ReceivedStamp::class)',
  'return $stack->next()->handle($envelope, $stack);',
  '$this->client->request();',
];

it.each([
  [`if (null === ${stamp}) {\n${work}\n}`, true],
  [`if (${stamp} === null) {\n${work}\n}`, true],
  [`if (null !== ${stamp}) {\n${passOn}\n}\n${work}`, true],
  [`if (!${stamp}) {\n${passOn}\n}\n${work}`, false],
  [`if (${stamp} !== null) {\n${work}\n}`, false],
  [`if (${stamp}) {\n${work}\n}`, false],
])('tells whether a middleware acts at a dispatch: %j', (text, acts) => {
  expect(actsAtDispatch({ file: { text } })).toBe(acts);
});
