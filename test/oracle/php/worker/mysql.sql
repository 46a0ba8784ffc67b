CREATE TABLE item (id int AUTO_INCREMENT PRIMARY KEY, label varchar(255) NOT NULL);
CREATE TABLE history (run varchar(50), label varchar(255), KEY (run));
CREATE TABLE gate (id int PRIMARY KEY, passes int);
CREATE TABLE ballast (number int);
INSERT INTO item (label) VALUES ('seed');
INSERT INTO gate VALUES (1, 0), (2, 0);

-- Each write is recorded for its run. Only a real deadlock makes the server roll back the whole transaction.
CREATE PROCEDURE record_write(label varchar(255))
BEGIN
  DECLARE first int DEFAULT 1 + floor(rand() * 2);
  IF @fault = concat('write ', label) THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'the write fails'; END IF;
  IF @fault = concat('deadlock ', label) THEN
    UPDATE gate SET passes = passes + 1 WHERE id = 1;
    DO get_lock(@run, 0);
    UPDATE gate SET passes = passes + 1 WHERE id = 2;
  END IF;
  IF @fault = 'crowd' AND label NOT LIKE 'undo%' THEN
    UPDATE gate SET passes = passes + 1 WHERE id = first;
    DO sleep(0.005);
    UPDATE gate SET passes = passes + 1 WHERE id = 3 - first;
  END IF;
  INSERT INTO history VALUES (@run, label);
END;

-- The rival has the second gate, and asks for the first when the run has that. It wins, since it has written more.
CREATE PROCEDURE close_cycle(run varchar(50))
BEGIN
  WHILE is_free_lock(run) DO DO sleep(0.001); END WHILE;
  UPDATE gate SET passes = passes + 1 WHERE id = 1;
  ROLLBACK;
END;

CREATE TRIGGER record_insert BEFORE INSERT ON item FOR EACH ROW CALL record_write(NEW.label);

-- An update leaves the seed as it is, for the next run.
CREATE TRIGGER record_update BEFORE UPDATE ON item FOR EACH ROW
BEGIN
  CALL record_write(NEW.label);
  SET NEW.label = OLD.label;
END;
