// Rules by name that only order the findings, or name them. None hides or lowers one.
import { byPattern } from '../../core/heuristic.js';

/** A column that holds how far the work on a row has come: `status`, `sync_state`, `importStatus`. */
export const STATE_COLUMN = byPattern(
  'state-column',
  /(?:^|_)(?:status|state|stage|phase)$|[a-z](?:Status|State|Stage|Phase)$/,
);

/** A state in which nothing waits for more work. */
export const FINAL_STATE = byPattern('final-state', /complete|done|finish|succe|fail|error|^sent$/i);

/** Five or six fields of a crontab: `0 3 * * *`. */
export const CRON_PATTERN = byPattern('cron-pattern', /^(?=.*\*)[\d*?/,-]+(?: +[\w*?/,#-]+){4,5}$/);

/** A function that only builds a service, whose inner functions do the work. */
export const FACTORY = byPattern('factory', /factory$/i);
