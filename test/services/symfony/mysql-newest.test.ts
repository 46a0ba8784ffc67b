// The newest version has dropped functions such as MD5().
import { service } from '../service.js';
import { describeOnMysql } from './runtime/mysql-table.js';

describeOnMysql('the newest MySQL', await service('mysql-newest'));
