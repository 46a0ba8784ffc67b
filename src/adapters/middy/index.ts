import type { StackAdapter } from '../adapter.js';

const HANDLER = '@middy/core:MiddyfiedHandler';

/**
 * Middy: middlewares around the handler of a Lambda function. `after` runs when the handler has succeeded, and finds its result in `request.response`.
 * @see https://middy.js.org/docs/intro/how-it-works
 */
const middy = {
  name: 'middy',
  enablers: ['@middy/core', 'middy'],
  types: {
    [HANDLER]: {
      members: { '()': 'data' },
      wraps: { handler: 'handler', use: 'use', before: 'before', after: 'after', result: 'response' },
    },
  },
  functions: { '@middy/core:default': HANDLER, '@middy/core:*': HANDLER, 'middy:default': HANDLER, 'middy:*': HANDLER },
} satisfies StackAdapter;

export default middy;
