// The rules by name that the frontend needs. A frontend cannot import the analysis, and each language has its own conventions.
import { byPattern } from '../../core/heuristic.js';

/** A file such as `order.spec.ts` or `test/fixtures/bus.ts` is test code; a folder `test` below `src` need not be. */
export const TEST_FILE = byPattern(
  'test-file',
  /(^|\/)(__tests__|__mocks__|([^/]+-)?test-(utils|helpers|kit|support))\/|(^|\/)tests?\/(fixtures|mocks|fakes|stubs|doubles|helpers|support|_*set-?up)\/|(^|\/)(?<!(?:^|\/)src\/(?:.*\/)?)(tests?|e2e)\/|([.-](spec|test|e2e-spec|e2e)|\.(spec|test)\.(unit|int|integration|functional|e2e|api|db|it|smoke|contract|acceptance|component|system)|\.[a-z-]+(spec|test))\.[cm]?[jt]sx?$/,
);

/** A call on `console` or `logger` only logs. */
export const LOGGING_CALL = byPattern('logging-call', /^(?:console|log|logger|debug)$/i);
