import type { StackAdapter } from '../adapter.js';

/**
 * @nestjs/schedule: timers.
 * @see https://docs.nestjs.com/techniques/task-scheduling
 */
const nestSchedule = {
  name: 'nest-schedule',
  enablers: ['@nestjs/schedule'],
  entries: [
    { decorator: '@nestjs/schedule:Cron', entry: 'cron' },
    { decorator: '@nestjs/schedule:Interval', entry: 'cron' },
    { decorator: '@nestjs/schedule:Timeout', entry: 'cron' },
  ],
} satisfies StackAdapter;

export default nestSchedule;
