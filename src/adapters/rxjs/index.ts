import type { StackAdapter } from '../adapter.js';

/**
 * RxJS 5 to 7: operators that are given callbacks for when a stream fails, https://rxjs.dev/api/operators/catchError, https://rxjs.dev/api/operators/tap;
 * and subjects, which call whoever subscribes, https://rxjs.dev/guide/subject.
 * @see https://rxjs.dev
 */
const rxjs = {
  name: 'rxjs',
  enablers: ['rxjs'],
  types: { 'rxjs:Subject': { members: { 'pipe()': 'this', 'asObservable()': 'this' } } },
  aliases: {
    'rxjs:BehaviorSubject': 'rxjs:Subject',
    'rxjs:ReplaySubject': 'rxjs:Subject',
    'rxjs:AsyncSubject': 'rxjs:Subject',
  },
  functions: { 'rxjs:of': 'argument:0' },
  effects: [
    {
      effect: 'signal',
      on: ['rxjs:Subject'],
      call: ['next'],
      bus: 'rxjs',
      transport: 'in-process',
      destination: [],
      message: 0,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['rxjs:Subject'],
      call: ['subscribe', 'forEach'],
      bus: 'rxjs',
      destination: [],
      callback: [{ argument: 0, property: 'next' }, 0],
    },
  ],
  continuations: { 'rxjs:catchError': 'failed', 'rxjs:tap': 'either', 'rxjs:do': 'either' },
} satisfies StackAdapter;

export default rxjs;
