-- What the connector of example-service needs in its database. Once, as a superuser, or as what a managed server has in its place.
-- The server has to run with wal_level = logical; a change of it takes a restart.

-- Give it a password yourself, with \password in psql: a role without one can't log in by password.
CREATE ROLE example_service_outbox LOGIN REPLICATION;

-- Inserts alone: that a row is marked or purged is nothing that subscribers get.
CREATE PUBLICATION example_service_outbox FOR TABLE "outbox" WITH (publish = 'insert');

-- A failover loses the connector's slot, unless the standby has a copy. That takes PostgreSQL 17: on the standby,
-- sync_replication_slots = on, hot_standby_feedback = on, a primary_slot_name, and a dbname in primary_conninfo;
-- on the primary, that standby's slot in synchronized_standby_slots.

-- The connector's slot keeps the server's log until the connector has read it: one that is gone fills the disk. A limit
-- keeps it from that; beyond the limit the slot is lost, with the events that were not read. outbox-connector.alerts.yaml
-- warns before. It holds for every slot of the server, those of replicas among them, so look at these before you set it:
--   ALTER SYSTEM SET max_slot_wal_keep_size = '20GB';
--   SELECT pg_reload_conf();
