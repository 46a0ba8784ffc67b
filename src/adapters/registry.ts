import type { StackAdapter } from './adapter.js';
import amqpConnectionManager from './amqp-connection-manager/index.js';
import amqp10 from './amqp10/index.js';
import amqplib from './amqplib/index.js';
import asyncContext from './async-context/index.js';
import awilix from './awilix/index.js';
import awsMessaging from './aws-messaging/index.js';
import azureMessaging from './azure-messaging/index.js';
import bookshelf from './bookshelf/index.js';
import bullmq from './bullmq/index.js';
import cloudDatabases from './cloud-databases/index.js';
import cloudflare from './cloudflare/index.js';
import contentBackends from './content-backends/index.js';
import daprHttp from './dapr-http/index.js';
import databaseQueues from './database-queues/index.js';
import databaseServers from './database-servers/index.js';
import documentDatabases from './document-databases/index.js';
import drizzle from './drizzle/index.js';
import dynamodb from './dynamodb/index.js';
import dynamodbModels from './dynamodb-models/index.js';
import effect from './effect/index.js';
import eventEmitters from './event-emitters/index.js';
import eventStores from './event-stores/index.js';
import frameworkModels from './framework-models/index.js';
import functionHelpers from './function-helpers/index.js';
import golevelupRabbitmq from './golevelup-rabbitmq/index.js';
import googleCloud from './google-cloud/index.js';
import graphqlServers from './graphql-servers/index.js';
import graphqlSubscriptions from './graphql-subscriptions/index.js';
import inversify from './inversify/index.js';
import jobPlatforms from './job-platforms/index.js';
import kafkaNode from './kafka-node/index.js';
import kafkajs from './kafkajs/index.js';
import knex from './knex/index.js';
import kysely from './kysely/index.js';
import leoric from './leoric/index.js';
import medusa from './medusa/index.js';
import memoryQueues from './memory-queues/index.js';
import messageQueues from './message-queues/index.js';
import middy from './middy/index.js';
import mikroOrm from './mikro-orm/index.js';
import moleculer from './moleculer/index.js';
import moleculerDb from './moleculer-db/index.js';
import mongodb from './mongodb/index.js';
import mongoose from './mongoose/index.js';
import mqtt from './mqtt/index.js';
import mysql from './mysql/index.js';
import nats from './nats/index.js';
import neo4j from './neo4j/index.js';
import nest from './nest/index.js';
import nestCqrs from './nest-cqrs/index.js';
import nestEventEmitter from './nest-event-emitter/index.js';
import nestMicroservices from './nest-microservices/index.js';
import nestOutbox from './nest-outbox/index.js';
import nestSchedule from './nest-schedule/index.js';
import nestjsClsTransactional from './nestjs-cls-transactional/index.js';
import nodeEvents from './node-events/index.js';
import nodeRdkafka from './node-rdkafka/index.js';
import objection from './objection/index.js';
import orchestration from './orchestration/index.js';
import pg from './pg/index.js';
import pgPromise from './pg-promise/index.js';
import platformaticKafka from './platformatic-kafka/index.js';
import postgres from './postgres/index.js';
import prisma from './prisma/index.js';
import pulsar from './pulsar/index.js';
import rabbitmqClients from './rabbitmq-clients/index.js';
import rabbitmqLibraries from './rabbitmq-libraries/index.js';
import rascal from './rascal/index.js';
import redisMessaging from './redis-messaging/index.js';
import routingControllers from './routing-controllers/index.js';
import rxjs from './rxjs/index.js';
import sails from './sails/index.js';
import sequelize from './sequelize/index.js';
import slonik from './slonik/index.js';
import sqlClients from './sql-clients/index.js';
import sqlite from './sqlite/index.js';
import stomp from './stomp/index.js';
import trpc from './trpc/index.js';
import tsyringe from './tsyringe/index.js';
import typedi from './typedi/index.js';
import typeorm from './typeorm/index.js';
import typeormTransactional from './typeorm-transactional/index.js';
import webFrameworks from './web-frameworks/index.js';
import webhooks from './webhooks/index.js';
import zeromq from './zeromq/index.js';

/** Every adapter, in alphabetical order. */
export const adapters: readonly StackAdapter[] = [
  amqpConnectionManager,
  amqp10,
  amqplib,
  asyncContext,
  awilix,
  awsMessaging,
  azureMessaging,
  bookshelf,
  bullmq,
  cloudDatabases,
  cloudflare,
  contentBackends,
  daprHttp,
  databaseQueues,
  databaseServers,
  documentDatabases,
  drizzle,
  dynamodb,
  dynamodbModels,
  effect,
  eventEmitters,
  eventStores,
  frameworkModels,
  functionHelpers,
  golevelupRabbitmq,
  googleCloud,
  graphqlServers,
  graphqlSubscriptions,
  inversify,
  jobPlatforms,
  kafkaNode,
  kafkajs,
  knex,
  kysely,
  leoric,
  medusa,
  memoryQueues,
  messageQueues,
  middy,
  mikroOrm,
  moleculer,
  moleculerDb,
  mongodb,
  mongoose,
  mqtt,
  mysql,
  nats,
  neo4j,
  nest,
  nestCqrs,
  nestEventEmitter,
  nestMicroservices,
  nestOutbox,
  nestSchedule,
  nestjsClsTransactional,
  nodeEvents,
  nodeRdkafka,
  objection,
  orchestration,
  pg,
  pgPromise,
  platformaticKafka,
  postgres,
  prisma,
  pulsar,
  rabbitmqClients,
  rabbitmqLibraries,
  rascal,
  redisMessaging,
  routingControllers,
  rxjs,
  sails,
  sequelize,
  slonik,
  sqlClients,
  sqlite,
  stomp,
  trpc,
  tsyringe,
  typedi,
  typeorm,
  typeormTransactional,
  webFrameworks,
  webhooks,
  zeromq,
];
