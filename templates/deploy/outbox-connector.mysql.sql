-- What the connector of example-service needs in its database. Once, as an administrator.
-- The server has to write its binary log with binlog_format = ROW and binlog_row_image = FULL, and keep it for longer than
-- the connector may stand still (binlog_expire_logs_seconds): what is gone from the log is lost to subscribers.

-- Unlock it with a password of yours: ALTER USER 'example_service_outbox'@'%' IDENTIFIED BY '…' ACCOUNT UNLOCK;
CREATE USER 'example_service_outbox'@'%' ACCOUNT LOCK;
GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO 'example_service_outbox'@'%';
GRANT SELECT ON "outbox" TO 'example_service_outbox'@'%';

-- The id as a UUID string, for the eventId header. The column takes no space, and SELECT * does not return it.
-- The connector fails on rows that were stored without it: add it before the connector starts, and do not let a migration drop it.
ALTER TABLE "outbox" ADD COLUMN id_text char(36) CHARACTER SET ascii
  GENERATED ALWAYS AS (LOWER(INSERT(INSERT(INSERT(INSERT(HEX(id), 21, 0, '-'), 17, 0, '-'), 13, 0, '-'), 9, 0, '-'))) VIRTUAL INVISIBLE;

-- Rows stay 'pending', as nobody marks them. Delete old ones from time to time; subscribers notice nothing:
--   DELETE FROM "outbox" WHERE occurred_at < now() - interval 7 day;
