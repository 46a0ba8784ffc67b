// A team's own `open-database` may ignore the address that it is given, so the check has a copy of its own.
export { openDatabase } from '../dispatch/relay/open-database.js';
