CREATE TABLE a (id int PRIMARY KEY, p point, g geometry, l linestring);
INSERT INTO a VALUES (1, ST_GeomFromText('POINT(1 2)'), ST_GeomFromText('POINT(3 4)', 3857), ST_GeomFromText('LINESTRING(0 0, 1 1)')),
  (2, NULL, NULL, NULL);

-- stream
INSERT INTO a VALUES (11, ST_GeomFromText('POINT(1 2)'), ST_GeomFromText('POINT(3 4)', 3857), ST_GeomFromText('LINESTRING(0 0, 1 1)')),
  (12, NULL, NULL, NULL);
