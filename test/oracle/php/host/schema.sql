-- The faults are errors of the database itself: they abort its transaction, as real ones do.
CREATE TABLE item (id serial PRIMARY KEY, label varchar(255) NOT NULL);

CREATE FUNCTION start_case(fault text) RETURNS void LANGUAGE sql AS $$
  SELECT set_config('synchronous_commit', 'off', false), set_config('oracle.fault', fault, false), setval('item_id_seq', 1000);
  DELETE FROM outbox;
  DELETE FROM item;
  INSERT INTO item SELECT id, 'seed' FROM generate_series(1, 30) AS id;
$$;

CREATE FUNCTION fail_item() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('oracle.fault') = TG_ARGV[0] || ' ' || NEW.label THEN RAISE 'the % fails', TG_ARGV[0]; END IF;
  RETURN NEW;
END $$;

CREATE FUNCTION fail_outbox() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('oracle.fault') = 'outbox ' || (NEW.payload -> 'message' ->> 'step') THEN RAISE 'the store fails'; END IF;
  RETURN NEW;
END $$;

CREATE TRIGGER fail_write BEFORE INSERT OR UPDATE ON item FOR EACH ROW EXECUTE FUNCTION fail_item('write');
CREATE CONSTRAINT TRIGGER fail_commit AFTER INSERT OR UPDATE ON item DEFERRABLE INITIALLY DEFERRED
  FOR EACH ROW EXECUTE FUNCTION fail_item('commit');
CREATE TRIGGER fail_store BEFORE INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION fail_outbox();
