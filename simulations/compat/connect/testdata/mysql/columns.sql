-- set table.exclude.list=columns.b
-- set column.exclude.list=columns.a.secret
-- set column.mask.with.3.chars=columns.a.name
-- set message.key.columns=columns.a:town
CREATE TABLE a (id int PRIMARY KEY, town varchar(9), name text, secret text); CREATE TABLE b (id int PRIMARY KEY);
INSERT INTO a VALUES (1, 'Ulm', 'Ann', 'x'); INSERT INTO b VALUES (1);

-- stream
INSERT INTO b VALUES (2); INSERT INTO a VALUES (2, 'Rom', 'Bob', 'y');
