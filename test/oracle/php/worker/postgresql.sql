CREATE TABLE item (id serial PRIMARY KEY, label varchar(255) NOT NULL);
CREATE TABLE history (run text, label text);
CREATE TABLE gate (id int PRIMARY KEY, passes int);
INSERT INTO item (label) VALUES ('seed');
INSERT INTO gate VALUES (1, 0), (2, 0);

-- Each write is recorded for its run. An update leaves the seed as it is, for the next run.
CREATE FUNCTION record_write() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
  fault text := current_setting('oracle.fault');
  first int := 1 + floor(random() * 2);
BEGIN
  IF fault = 'write ' || NEW.label THEN RAISE 'the write fails'; END IF;
  IF fault = 'deadlock ' || NEW.label THEN RAISE deadlock_detected; END IF;
  IF fault = 'crowd' AND NEW.label NOT LIKE 'undo%' THEN
    UPDATE gate SET passes = passes + 1 WHERE id = first;
    PERFORM pg_sleep(0.005);
    UPDATE gate SET passes = passes + 1 WHERE id = 3 - first;
  END IF;
  INSERT INTO history VALUES (current_setting('oracle.run'), NEW.label);
  IF TG_OP = 'UPDATE' THEN NEW.label := OLD.label; END IF;
  RETURN NEW;
END $$;

CREATE TRIGGER record_write BEFORE INSERT OR UPDATE ON item FOR EACH ROW EXECUTE FUNCTION record_write();
