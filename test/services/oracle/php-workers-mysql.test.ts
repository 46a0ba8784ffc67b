import { isLong } from '../../repetitions.js';
import { describeWorkers } from './php-workers-table.js';

describeWorkers('mysql', isLong());
