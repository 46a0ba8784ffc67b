import { quote } from '../../../sql/identifiers.js';
import type { PlannerSetting } from '../../../sql/live.js';
import type { DatabaseRule } from '../rule.js';

export const plannerSetting: DatabaseRule = {
  id: 'planner-setting',
  title: 'A planner setting disables index scans',
  severity: 'warning',
  role: 'outbox',
  find(database) {
    return database.plannerSettings.map((setting) => {
      const holder =
        setting.role !== null
          ? `role '${setting.role}'`
          : setting.database !== null
            ? `database '${setting.database}'`
            : 'the whole server';
      return {
        message: `'${setting.name}' is off for ${holder}: the best plan for the relay may be one that the planner then avoids, however good the index is.`,
        help: reset(setting),
        object: setting.role ?? setting.database ?? setting.name,
      };
    });
  },
};

function reset({ name, isOfServer, role, database }: PlannerSetting): string[] {
  if (isOfServer) return [`ALTER SYSTEM SET ${name} = on`, 'SELECT pg_reload_conf()'];
  if (role !== null)
    return [`ALTER ROLE ${quote(role)}${database === null ? '' : ` IN DATABASE ${quote(database)}`} RESET ${name}`];
  return [database === null ? `ALTER ROLE ALL RESET ${name}` : `ALTER DATABASE ${quote(database)} RESET ${name}`];
}
