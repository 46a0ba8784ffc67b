import { isLong } from '../../repetitions.js';
import { describeWorkers } from './php-workers-table.js';

describeWorkers('postgresql', isLong());
describeWorkers('mariadb', isLong());
