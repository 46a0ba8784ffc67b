/** The ids that commands print before a note, or before the reason why they write nothing. */
export const notices: Readonly<Record<string, string>> = {
  'adapt-model':
    'The ORM has its own model of the table, which was not edited. Give it the same columns, key and index, or its next migration drops them.',
  'branch-conflict':
    'The rewrite conflicts with an unmerged branch, and cannot be redone on top of it. Run it again after that branch is merged.',
  'classes-moved':
    "The runtime's PHP classes have a new namespace. Rename them in files that outboxify does not read, and clear Symfony's cache.",
  'code-without-trace': 'Generated files were written without support for the trace context.',
  'confirms-on':
    "The runtime asks RabbitMQ to confirm each stored message. An empty 'confirm_timeout' turns that off for a transport.",
  'connector-behind':
    'The connector has not yet confirmed all stored rows. If it does not catch up, check its status in Kafka Connect.',
  'connector-limit': 'Names something that the connector does differently from the relay.',
  'connector-missing': 'Kafka Connect has no connector of that name.',
  'connector-outdated':
    "The connector's file lacks the topic or a header of an event. Write it again with 'outboxify relay --cdc debezium --write'.",
  'connector-stopped': 'The connector does not run. Check its status in Kafka Connect.',
  'custom-serializer':
    'A Messenger transport has its own serializer. Check that it keeps the stamps, in which the event id travels.',
  'delete-cache':
    "The container that was compiled for the old runtime cannot run 'cache:clear'. Delete Symfony's cache directory when you deploy in place.",
  'dependency-added': 'A package that the generated code needs was added to package.json. Install it.',
  'deploy-stamp-first':
    'In a project that was set up before 0.13.0, messages carry its EventIdStamp. Deploy that class to the applications that consume them first.',
  'drizzle-config-computed':
    "Drizzle's configuration computes 'schema' or 'out', and outboxify runs none of your code. Write them as strings or constants.",
  'index-locks':
    "Nothing can be stored in the table while its index is created. For a large table in use, add '--concurrently'.",
  'keep-in-config': 'Add the setting to outboxify.json, where the other commands read it.',
  'kernel-skipped':
    "One of the project's Symfony kernels was not set up. The message says what to do if it needs the table.",
  'local-dependency': 'outboxify comes from a path on this machine, which a CI runner will not find.',
  'log-unread': 'The connector does not read the log of this server. Give the address of the server that it reads.',
  'migrate-first': 'The new code selects a new column. Run the migration before you deploy it.',
  'migration-not-listed': "A file lists the project's migrations. Add the new one there.",
  'migration-waits': 'An existing migration adds what this database lacks. Run it.',
  'mikro-orm-config-computed':
    "MikroORM's configuration computes the folder of the migrations. Write it as a string, or name it under 'migrations' in outboxify.json.",
  'model-exists':
    "Prisma's schema already has a model for that table. Remove it, or give the table another name in outboxify.json.",
  moved:
    "A folder has generated code, but is no service's outbox folder. Name it as 'outbox' of its service in outboxify.json.",
  'no-delivery-column':
    "The runtime needs the outbox's column 'delivery'. 'outboxify migration outbox --upgrade --write' adds it.",
  'no-drizzle-config':
    'There is no drizzle.config, or there are several. Run the command in the folder of the right one.',
  'no-drizzle-schema': "No schema file or table was found where Drizzle's configuration looks for them.",
  'no-history':
    "Prisma has models but no migrations here. If 'prisma db push' creates your tables, the model is enough.",
  'no-migration-tool': "No migration tool was found. Name one with '--tool'; 'sql' writes a plain script.",
  'no-prisma-schema': 'No Prisma schema with a datasource was found for the service.',
  'no-recovery':
    "'--inside' and '--no-repeat' build on the service's recovery, and it has none. Name its pool with 'outboxify migration outbox --pool', or leave the flag out.",
  'no-routes': 'The relay would have nothing to send. Bring a handler to dual-publish first.',
  'no-schemas': "Prisma supports no schemas on this database. Remove 'tables.schema' from outboxify.json.",
  'not-a-dependency':
    'The CI job has no source for outboxify: the project does not depend on it, and this copy has no git remote.',
  'not-in-lockfile': 'The CI job installs from a lockfile that lacks outboxify. Install it, and commit the lockfile.',
  'not-looked-at': 'This run did not check whether a rewrite is possible.',
  'not-movable':
    'A copy of the runtime cannot be replaced with the package or the bundle yet. The message says what to change first.',
  'not-needed': 'A file or a setting has no use any more. A file with edits of yours stays until you delete it.',
  'not-pushed': 'The CI job fetches a commit of outboxify that is not on its remote. Push it, or check out a release.',
  'old-compiler': "The project's Node, TypeScript or compiler settings are too old for the generated code.",
  'old-mysql':
    "MySQL 5.7 cannot skip locked rows, so several relays take turns. 'check --probe' and Debezium need MySQL 8.",
  'older-code':
    "The service's generated code is from another version of outboxify. Run 'outboxify update --write', or what the message says.",
  'order-not-kept':
    "A relay inside the service does not keep the order of events. For that, run 'relay' without '--inside'.",
  'ordered-destination':
    "Subscribers may rely on the order of a destination's messages. The message says what the relay needs to keep it.",
  'other-schema':
    'The table would have to move to another schema, and no migration is written for that. Move it by hand, and name the schema in outboxify.json.',
  'other-table':
    "The project has its own table of that name. The outbox or inbox gets another, unless '--table' names that one.",
  'outside-transaction': 'A statement of the migration cannot run in a transaction. Run that migration without one.',
  'partitioned-outbox':
    "Names what a partitioned outbox changes: its key includes the time, and Doctrine's diffs must not see its partitions.",
  'pool-chosen':
    "The service has several pools, and one was joined. Run the migration on its database, or move 'joinPool' to the right pool.",
  'pool-joined': "The service's pool is wrapped in 'joinPool', so that its queries can share a scope's transaction.",
  'pool-shared':
    'The service may share its database with another. Create the tables only once. If its pool comes from a shared package, rebuild that.',
  'producer-option': "Your Kafka producer has an option that the relay's lacks. Add it in relay/publishers.",
  'publication-missing': 'PostgreSQL has no publication for the connector. Run outbox-connector.sql.',
  'publisher-by-hand':
    "The relay's list of publishers could not be edited, or a route lacks its 'findClient'. Add what is printed by hand.",
  'publisher-missing': "A route has no publisher, so the relay does not start. Run 'outboxify relay --write'.",
  recovery: 'Says whether the service itself sends stored events whose send was not confirmed, or purges its inbox.',
  'recovery-alert':
    "Requests succeed while the broker is down, so alert on the age of the oldest pending row. On Node, 'outboxify migration outbox --with monitoring' writes the rules.",
  'recovery-in-workers':
    "Recovery runs in your Messenger workers. Without a worker, run 'bin/console app:outbox:dispatch'.",
  'register-entity': "The ORM's configuration lists its entities, and could not be edited. Add the new entity there.",
  'register-migration':
    "The project may not run the new migration yet: its folder is a guess, or TypeORM's data source lists each migration.",
  'registry-dependency':
    "package.json takes outboxify from a registry, but it is not published on npm. Unless the registry is your own, that package is somebody else's.",
  'route-captured':
    'A scope needs what the connector cannot do: headers whose names vary, a partition, a timestamp, a serializer, encryption, or deleting the row of a failed send. Change that, or use the relay.',
  'route-not-kafka': "A route does not go to Kafka, and Debezium's connector writes nowhere else. Keep the relay.",
  'route-not-recovered':
    "Recovery cannot send one of the routes. Leave out '--inside': a relay process sends every route.",
  'route-special': 'A route has its own key or headers, or several transports, which the connector cannot reproduce.',
  'rows-deleted':
    "With '--rows delete', a trigger deletes each row at once. Only the replication slot has the unread events, and no relay can send them.",
  'rows-failed':
    "Some rows have failed, and only the relay can publish them. Run 'outboxify ops retry --all --write', or delete them.",
  'rows-not-deletable':
    "On this database a trigger cannot delete from its own table. Leave out '--rows', and purge old rows regularly.",
  'rows-pending':
    'Rows wait for the relay, and the connector may not have seen them. Let the relay publish them first.',
  'run-drizzle-kit':
    "The table is in Drizzle's schema. Create it with 'drizzle-kit push', or with 'drizzle-kit generate' and 'drizzle-kit migrate'.",
  'runtime-overwritten': 'A file of the runtime has your edits, which the update discards. Save what you need first.',
  'runtime-package-outdated': "The code needs a newer version of the runtime's package. Install it before you deploy.",
  'schedule-rotation': 'A partitioned outbox needs a daily job that creates new partitions and drops old ones.',
  'schema-chosen':
    'The project has several Prisma schemas, and the table is in one. Copy the model into each other one for the same database.',
  'schema-commonjs': "Drizzle's schema file is CommonJS. Tables are added only to ES modules and TypeScript.",
  'schema-configured': "MikroORM keeps all entities in one schema. Name it under 'tables' in outboxify.json too.",
  'schema-needed':
    "The table needs a database schema: name it as 'tables.schema' in outboxify.json, and create it if it does not exist.",
  'schema-not-listed': "Prisma ignores the table's schema until the datasource lists it under 'schemas'.",
  'schema-not-supported':
    "Drizzle's tables have a schema only on PostgreSQL. Remove 'tables.schema' from outboxify.json.",
  'schema-pattern': "Drizzle's configuration would not read a new schema file. Widen its 'schema' setting.",
  'serializer-missing':
    'A Messenger transport cannot decode what the connector writes. Set its serializer, and deploy its workers before the connector starts.',
  'several-databases':
    "The code names several MongoDB databases, or one by a variable. The outbox and inbox are in that of the connection string, unless 'runtime-settings' names another.",
  'several-migration-tools': "Several migration tools are in use. Name one with '--tool'.",
  'several-prisma-schemas':
    "Several Prisma schemas have a datasource. Name one in prisma.config.ts, or as 'prisma.schema' in package.json.",
  'slot-lost':
    'The replication slot is lost, with events that the connector has not read. Drop it, and let the relay publish the pending rows.',
  'slot-missing': 'There is no replication slot: the connector has not started, or a failover has lost the slot.',
  synchronize:
    "With 'synchronize: true', TypeORM creates the table at start-up, and the migration then fails. Turn it off, or run the migration first.",
  'table-filtered':
    "Drizzle's 'tablesFilter' excludes the table. Choose a name that it includes, under 'tables' in outboxify.json.",
  'table-not-compared':
    "A migration already creates the table, but its shape could not be read. Add '--db <url>' to compare it in a database.",
  'table-only': 'Only the table is generated for this stack, without the code that uses it.',
  'tables-of-others':
    "'tables' in outboxify.json applies to all services, and others already have code for it. Give this service a configuration of its own.",
  tenants:
    'The service switches its role or schema for each tenant. All tenants share one table, and each role needs rights on it.',
  'topic-name': "A route has no valid Kafka topic. A topic's name has only letters, digits, '.', '_' and '-'.",
  'traceparent-not-filled': "The PHP code leaves the column 'traceparent' empty. A trace context in a stamp is kept.",
  'transactions-hidden': 'The database user cannot see the transactions of others. Grant it pg_read_all_stats.',
  'types-unchecked':
    'The generated code could not be checked by your TypeScript, as while a package is not installed. Compile it.',
  'unknown-consumer':
    'Existing inbox rows have no consumer, and get a placeholder. Write the real name into the migration, or their messages can be processed again.',
  'unknown-database': "The service's database cannot be detected from its drivers. Name it with '--database'.",
  'unresolved-route': 'A route has no destination. Enter the destination of the direct publish in routes.ts.',
  'unsupported-mapping':
    "Doctrine's entities are mapped by YAML or PHP, or by files that its settings do not list, so the table's entity cannot be added. Add a mapping of a supported type.",
  'untried-version':
    'The generated code was not tested with this version of a library. Try a rewritten handler on real servers before you deploy.',
  'wire-by-hand':
    "Symfony's configuration could not be edited safely. Make the change that the message describes by hand.",
};
