-- A captured row keeps its topic, key and headers in the column delivery, and the connector needs a column for each.
-- Run this after outbox-connector.sql, as the same user, and again whenever it changes: first this file, then the connector.
BEGIN;

-- In a schema of its own, where no ORM takes it for drift. The table is always empty: the connector reads the log.
CREATE SCHEMA IF NOT EXISTS example_service_outbox;
GRANT USAGE ON SCHEMA example_service_outbox TO example_service_outbox;
-- The outbox first, as in the service's inserts: the other order could deadlock.
LOCK TABLE "outbox" IN ACCESS EXCLUSIVE MODE;
CREATE TABLE IF NOT EXISTS example_service_outbox.messages (kafka_route text, kafka_key bytea, kafka_value bytea);
ALTER TABLE example_service_outbox.messages ADD COLUMN IF NOT EXISTS {column} bytea;

DO $$
BEGIN
  ALTER PUBLICATION example_service_outbox ADD TABLE example_service_outbox.messages;
EXCEPTION WHEN duplicate_object THEN NULL;
END
$$;

CREATE OR REPLACE FUNCTION example_service_outbox.header(details jsonb, name text, explicit text) RETURNS bytea LANGUAGE sql STABLE AS $$
  SELECT CASE
    WHEN details IS NULL THEN convert_to(explicit, 'UTF8')
    WHEN details #>> ARRAY['headers', name, '@'] = 'bytes' THEN decode(details #>> ARRAY['headers', name, 'value'], 'base64')
    ELSE convert_to(coalesce(details #>> ARRAY['headers', name, 'value'], details #>> ARRAY['headers', name]), 'UTF8')
  END
$$;

-- A scan of the table would make serializable transactions conflict.
CREATE OR REPLACE FUNCTION example_service_outbox.copy() RETURNS trigger LANGUAGE plpgsql
  SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
  details jsonb := NEW.delivery;
  names text[] := ARRAY(SELECT jsonb_object_keys(details -> 'headers'));
  message example_service_outbox.messages;
  place tid;
BEGIN
  -- The names of the row's headers, and its topic. The connector drops the other headers.
  message.kafka_route := CASE
    WHEN details IS NULL THEN '{explicit headers}/type:' || NEW.message_type
    WHEN details ->> 'destination' ~ '^[A-Za-z0-9._-]{1,249}$' THEN to_jsonb(names)::text || '/' || (details ->> 'destination')
    ELSE to_jsonb(names)::text || '/example-service-outbox.unrouted'
  END;
  message.kafka_key := CASE
    WHEN details IS NULL THEN convert_to(NEW.aggregate_id, 'UTF8')
    WHEN details ->> 'keyEncoding' = 'base64' THEN decode(details ->> 'key', 'base64')
    ELSE convert_to(details ->> 'key', 'UTF8')
  END;
  message.kafka_value := CASE details ->> 'encoding'
    WHEN 'none' THEN NULL
    WHEN 'base64' THEN decode(NEW.payload::jsonb #>> '{}', 'base64')
    ELSE convert_to(NEW.payload::jsonb #>> '{}', 'UTF8')
  END;
  message.{column} := example_service_outbox.header(details, '{header}', {explicit});
  IF NOT names <@ '{{all headers}}'::text[] THEN
    RAISE WARNING 'outbox: the connector lacks one of the headers % of the event %', names, NEW.id;
  END IF;
  INSERT INTO example_service_outbox.messages SELECT (message).* RETURNING ctid INTO place;
  DELETE FROM example_service_outbox.messages WHERE ctid = place;
  RETURN NULL;
END
$$;

DROP TRIGGER IF EXISTS example_service_outbox_copy ON "outbox";
CREATE TRIGGER example_service_outbox_copy AFTER INSERT ON "outbox" FOR EACH ROW EXECUTE FUNCTION example_service_outbox.copy();

COMMIT;
