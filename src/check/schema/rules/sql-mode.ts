import type { DatabaseRule } from '../rule.js';

export const sqlMode: DatabaseRule = {
  id: 'sql-mode',
  title: 'The SQL mode silently truncates values',
  severity: 'error',
  role: 'inbox',
  find(database) {
    if (database.isStrict) return [];
    return [
      {
        message:
          "The sql_mode is not strict: an id or a name that is too long is cut to what fits, so that two messages or two consumers become one, and the second one's messages are lost.",
        help: ["SET GLOBAL sql_mode = CONCAT_WS(',', NULLIF(@@GLOBAL.sql_mode, ''), 'STRICT_TRANS_TABLES')"],
        object: 'sql_mode',
      },
    ];
  },
};
