-- set provide.transaction.metadata=true
-- set tombstones.on.delete=false
CREATE TABLE a (id int PRIMARY KEY, v text); CREATE TABLE b (id int PRIMARY KEY);

-- stream
BEGIN; INSERT INTO a VALUES (2, 'b'), (3, 'c'); INSERT INTO b VALUES (2); UPDATE a SET id = 4 WHERE id = 3; DELETE FROM a WHERE id = 4; COMMIT;
