import { service } from '../service.js';
import { describeOnMysql } from './runtime/mysql-table.js';

describeOnMysql('MySQL', await service('mysql'));
