// Stores, marks, recovers and relays on Oracle's MySQL, which rejects statements that MariaDB takes.
import { describeLocks } from '../../drivers/mysql-lock-table.js';
import { describeRecovery } from '../../drivers/recovery-table.js';
import { mysql2 } from '../../drivers/stacks/mysql2.js';
import { service } from '../service.js';

const mysql = await service('mysql');

describeRecovery(mysql2, 'mysql', mysql);
describeLocks('MySQL', 'mysql', mysql);
