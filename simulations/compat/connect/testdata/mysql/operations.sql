-- set skipped.operations=none
CREATE TABLE a (id int PRIMARY KEY, v text); CREATE TABLE b (x int NOT NULL, y int NOT NULL, PRIMARY KEY (y, x)); CREATE TABLE c (v int); CREATE TABLE d (v int NOT NULL, UNIQUE (v));
INSERT INTO a VALUES (1, 'a'), (2, 'b'), (3, 'c'); INSERT INTO b VALUES (1, 2); INSERT INTO c VALUES (1); INSERT INTO d VALUES (1);

-- stream
UPDATE a SET v = 'x' WHERE id < 3; UPDATE a SET id = 4 WHERE id = 3; DELETE FROM a WHERE id = 4;

INSERT INTO b VALUES (3, 4); UPDATE c SET v = 2; DELETE FROM c; INSERT INTO d VALUES (2);

TRUNCATE a;
