import type { ExternalName, StackAdapter } from '../adapter.js';

const COMMANDS: readonly ExternalName[] = [
  ...['PutItem', 'UpdateItem', 'DeleteItem', 'BatchWriteItem', 'TransactWriteItems'].map(
    (name): ExternalName => `@aws-sdk/client-dynamodb:${name}Command`,
  ),
  ...['Put', 'Update', 'Delete', 'BatchWrite', 'TransactWrite'].map(
    (name): ExternalName => `@aws-sdk/lib-dynamodb:${name}Command`,
  ),
];

/**
 * DynamoDB through the AWS SDK: commands of version 3 (plain and document client), methods of version 2.
 * @see https://docs.aws.amazon.com/AWSJavaScriptSDK/v3/latest/client/dynamodb/
 */
const dynamodb = {
  name: 'dynamodb',
  enablers: ['@aws-sdk/client-dynamodb', '@aws-sdk/lib-dynamodb', 'aws-sdk'],
  database: 'dynamodb',
  aliases: {
    'aws-sdk:DocumentClient': 'aws-sdk:DynamoDB.DocumentClient',
    '@aws-sdk/client-dynamodb:DynamoDB': '@aws-sdk/client-dynamodb:DynamoDBClient',
    '@aws-sdk/lib-dynamodb:DynamoDBDocument': '@aws-sdk/lib-dynamodb:DynamoDBDocumentClient',
  },
  functions: {
    '@aws-sdk/lib-dynamodb:DynamoDBDocumentClient.from': '@aws-sdk/lib-dynamodb:DynamoDBDocumentClient',
    '@aws-sdk/lib-dynamodb:DynamoDBDocument.from': '@aws-sdk/lib-dynamodb:DynamoDBDocumentClient',
  },
  effects: [
    {
      effect: 'write',
      on: ['@aws-sdk/client-dynamodb:DynamoDBClient', '@aws-sdk/lib-dynamodb:DynamoDBDocumentClient'],
      call: ['send'],
      commands: COMMANDS,
      target: { argument: 0, property: 'TableName' },
    },
    {
      effect: 'write',
      on: ['@aws-sdk/client-dynamodb:DynamoDBClient', 'aws-sdk:DynamoDB'],
      call: ['putItem', 'updateItem', 'deleteItem', 'batchWriteItem', 'transactWriteItems'],
      target: { argument: 0, property: 'TableName' },
    },
    {
      effect: 'write',
      on: ['@aws-sdk/lib-dynamodb:DynamoDBDocumentClient', 'aws-sdk:DynamoDB.DocumentClient'],
      call: ['put', 'update', 'delete', 'batchWrite', 'transactWrite'],
      target: { argument: 0, property: 'TableName' },
    },
  ],
} satisfies StackAdapter;

export default dynamodb;
