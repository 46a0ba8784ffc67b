-- The faults are errors of the database itself: they abort its transaction, as real ones do.
CREATE TABLE item (id serial PRIMARY KEY, label varchar(255) NOT NULL);
CREATE TABLE history (id serial, label text, at timestamptz, settings text);
-- No rollback hides how often a statement, or a deferred check, has run.
CREATE SEQUENCE trigger_runs;

CREATE FUNCTION start_case(fault text) RETURNS void LANGUAGE sql AS $$
  SELECT set_config('synchronous_commit', 'off', false), set_config('oracle.fault', fault, false);
  SELECT setval('item_id_seq', 1000), setval('trigger_runs', 1);
  DELETE FROM outbox;
  DELETE FROM item;
  DELETE FROM history;
  INSERT INTO item SELECT id, 'seed' FROM generate_series(1, 30) AS id;
$$;

-- A client's timeout and statement_timeout both cancel the statement. This does so without a clock.
CREATE FUNCTION time_out(label text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('oracle.fault', true) = 'timeout ' || label THEN
    PERFORM pg_cancel_backend(pg_backend_pid());
    PERFORM pg_sleep(60);
  END IF;
  RETURN false;
END $$;

CREATE VIEW report AS SELECT 1 AS id, 1 AS total WHERE NOT time_out('read');

CREATE FUNCTION add_item(label text) RETURNS int LANGUAGE sql AS $$
  INSERT INTO item (label) VALUES ('unseen ' || label) RETURNING 1;
$$;

CREATE FUNCTION fail_item() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  PERFORM nextval('trigger_runs'), time_out(NEW.label);
  IF current_setting('oracle.fault', true) = TG_ARGV[0] || ' ' || NEW.label THEN RAISE 'the % fails', TG_ARGV[0]; END IF;
  RETURN NEW;
END $$;

-- The writes of one transaction share their time, and their notifications become one.
CREATE FUNCTION keep_history() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO history (label, at, settings)
    VALUES (NEW.label, now(), current_setting('lock_timeout') || ' ' || current_setting('statement_timeout'));
  NOTIFY item;
  RETURN NEW;
EXCEPTION WHEN OTHERS THEN
  RETURN NEW;
END $$;

-- DBAL 4 reads a new id with lastval(), which the sequences of these triggers would answer.
CREATE SEQUENCE last_item_id;
CREATE FUNCTION restore_last_id() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  PERFORM nextval('last_item_id');
  PERFORM setval('last_item_id', NEW.id);
  RETURN NEW;
END $$;

-- A mail is stored in PHP's own format.
CREATE FUNCTION step_of(payload jsonb) RETURNS text LANGUAGE sql AS $$
  SELECT coalesce(payload #>> '{message,step}', substring(
    encode(decode(coalesce(payload #>> '{message,@serialized}', payload #>> '{message,message,@serialized}'), 'base64'), 'escape')
    FROM '"step";s:\d+:"([^"]+)'));
$$;

CREATE FUNCTION fail_outbox() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('oracle.fault', true) = 'outbox ' || step_of(NEW.payload::jsonb) THEN RAISE 'the store fails'; END IF;
  RETURN NEW;
END $$;

CREATE TRIGGER fail_write BEFORE INSERT OR UPDATE ON item FOR EACH ROW WHEN (NEW.label <> 'seed')
  EXECUTE FUNCTION fail_item('write');
CREATE CONSTRAINT TRIGGER fail_commit AFTER INSERT OR UPDATE ON item DEFERRABLE INITIALLY DEFERRED
  FOR EACH ROW WHEN (NEW.label <> 'seed') EXECUTE FUNCTION fail_item('commit');
CREATE TRIGGER keep_history AFTER INSERT OR UPDATE ON item FOR EACH ROW WHEN (NEW.label <> 'seed')
  EXECUTE FUNCTION keep_history();
CREATE TRIGGER restore_last_id AFTER INSERT ON item FOR EACH ROW WHEN (NEW.label <> 'seed')
  EXECUTE FUNCTION restore_last_id();
CREATE TRIGGER fail_store BEFORE INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION fail_outbox();
