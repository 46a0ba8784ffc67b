import type { DataSource, EntityManager, Repository } from 'typeorm';
import { replay, type Driver } from './driver-types.js';

export const driver: Driver = {
  ownerOf(target) {
    const manager = ('manager' in target ? target.manager : target) as EntityManager;
    return manager.queryRunner === undefined ? manager.connection : null;
  },
  isEager: ({ steps }) => !/^(?:get\w*Repository|createQueryBuilder)$/.test(steps[0]?.name ?? ''),
  kindOf: ({ steps }) => (/^(?:find|count|exist)/.test(steps[steps.length - 1]?.name ?? '') ? 'read' : 'write'),
  transaction: (owner, work) => (owner as DataSource).transaction(work),
  execute: ({ target, steps }, manager) =>
    replay('metadata' in target ? manager.withRepository(target as Repository<object>) : manager, steps),
};
