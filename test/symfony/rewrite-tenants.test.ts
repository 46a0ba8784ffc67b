import { it } from 'vitest';
import { check, FLUSH, php, SEND, type Rule } from './rules.js';

const sql = (text: string): string => `$this->db->executeStatement('${text}');`;
const WRITE = "$this->db->insert('log', []);";
const asTenant = `${sql('SET ROLE acme')} try { ${WRITE} } finally { ${sql('RESET ROLE')} }`;
const local = `$this->db->transactional(function () { ${sql('SET LOCAL ROLE acme')} ${WRITE} });`;
const switching = {
  'src/Service/Switching.php': php(
    "class Switching extends Connection { function select(string $name) { $params = $this->getParams(); $params['dbname'] = $name; } }",
  ),
};

// prettier-ignore
const cases: readonly Rule[] = [
  { name: 'a role around the whole scope', body: `${sql('SET ROLE acme')} try { ${WRITE} ${SEND} } finally { ${sql('RESET ROLE')} }`, outcome: '' },
  { name: 'a role that is set and reset inside it', members: `function write() { ${asTenant} }`, body: `$this->write(); ${SEND}`, outcome: '' },
  { name: 'a reset that a rollback would undo', body: `${asTenant} ${SEND}`, outcome: 'query-unsupported' },
  { name: 'a local role for the last write', body: `${local} ${SEND}`, outcome: '' },
  { name: 'a local role that would outlast its transaction', body: `${local} ${WRITE} ${SEND}`, outcome: 'query-unsupported' },
  { name: 'a connection that switches databases', body: `${FLUSH} ${SEND}`, files: switching, outcome: 'database?' },
];

it.each(cases)('tenants: $name', (rule) => check(rule, 'Subject.run', 'dual-publish'));
