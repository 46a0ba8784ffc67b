import type { StackAdapter } from '../adapter.js';

/** `eventBus.publisher = new KafkaPublisher()`. */
const THROUGH = {
  on: '@nestjs/cqrs:EventBus',
  member: 'publisher',
  calls: { publish: 'publish', publishAll: 'publishAll', commit: 'publishAll' },
} as const;

/** Their modules do the same, or provide an `EventBus` that does. */
const CARRIERS = ['@juicycleff/nestjs-event-store', 'nestjs-eventstore', 'nestjs-native-eventstore'];

/**
 * @nestjs/cqrs: an in-process bus of events, known by their class; commands and queries, which are calls of the one class that handles them;
 * aggregates, which publish what they applied when `commit` is called.
 * @see https://docs.nestjs.com/recipes/cqrs
 */
const nestCqrs = {
  name: 'nest-cqrs',
  enablers: ['@nestjs/cqrs'],
  types: {
    '@nestjs/cqrs:EventPublisher': {
      members: { 'mergeObjectContext()': 'argument:0', 'mergeClassContext()': 'argument:0' },
    },
    '@nestjs/cqrs:AggregateRoot': { members: {}, notes: ['apply'], noted: ['getUncommittedEvents'] },
    '@nestjs/cqrs:EventBus': { members: { 'pipe()': 'this', 'asObservable()': 'this', subject$: 'this' }, puts: {} },
  },
  aliases: {
    '@nestjs/cqrs:IEventBus': '@nestjs/cqrs:EventBus',
    '@nestjs/cqrs:ICommandBus': '@nestjs/cqrs:CommandBus',
    '@nestjs/cqrs:IQueryBus': '@nestjs/cqrs:QueryBus',
  },
  effects: [
    {
      effect: 'publish',
      on: ['@nestjs/cqrs:EventBus'],
      call: ['publish', 'publishAll'],
      bus: 'nest-cqrs',
      transport: 'in-process',
      destination: [],
      message: 0,
      through: THROUGH,
      carriedBy: CARRIERS,
    },
    {
      effect: 'publish',
      on: ['@nestjs/cqrs:AggregateRoot'],
      call: ['commit', 'publish', 'publishAll'],
      bus: 'nest-cqrs',
      transport: 'in-process',
      destination: [],
      connectedBy: ['mergeObjectContext', 'mergeClassContext'],
      tellsNoted: ['commit'],
      message: 0,
      through: THROUGH,
      carriedBy: CARRIERS,
    },
    {
      effect: 'dispatch',
      on: ['@nestjs/cqrs:CommandBus', '@nestjs/cqrs:QueryBus'],
      call: ['execute'],
      bus: 'nest-cqrs',
      transport: 'in-process',
      destination: [],
      message: 0,
    },
  ],
  subscribers: [
    { by: 'decorator', decorator: '@nestjs/cqrs:EventsHandler', method: 'handle', bus: 'nest-cqrs', destination: [] },
    { by: 'decorator', decorator: '@nestjs/cqrs:CommandHandler', method: 'execute', bus: 'nest-cqrs', destination: [] },
    { by: 'decorator', decorator: '@nestjs/cqrs:QueryHandler', method: 'execute', bus: 'nest-cqrs', destination: [] },
    // A saga: it is given all events, and picks those that it hears.
    {
      by: 'call',
      on: ['@nestjs/cqrs:*'],
      call: ['ofType'],
      bus: 'nest-cqrs',
      destination: [],
      callback: [],
      isAround: true,
      gives: '@nestjs/cqrs:Saga',
    },
    {
      by: 'call',
      on: ['@nestjs/cqrs:EventBus'],
      call: ['subscribe', 'forEach'],
      bus: 'nest-cqrs',
      destination: [],
      callback: [{ argument: 0, property: 'next' }, 0],
      picks: 'ofType',
    },
  ],
  entries: [
    { decorator: '@nestjs/cqrs:CommandHandler', entry: 'command', method: 'execute' },
    { decorator: '@nestjs/cqrs:EventsHandler', entry: 'subscriber', method: 'handle' },
  ],
} satisfies StackAdapter;

export default nestCqrs;
