CREATE TABLE a (id int PRIMARY KEY, c char(5), v varchar(300), tt tinytext, t text, lt longtext, l varchar(9) CHARACTER SET latin1, b binary(4), vb varbinary(4), bl blob, e enum('a','b c','d,e'), s set('x','y','z'), j json);
INSERT INTO a VALUES (1, 'a ', 'größer 😀 ', 'x', 'y', 'z', 'é€', x'0100', x'0100', x'00ff', 'b c', 'z,x', '[1]'),
  (2, '', '', '', '', '', '', '', '', '', 'a', '', '{}'),
  (3, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);

-- stream
INSERT INTO a VALUES (11, 'a ', 'größer 😀 ', 'x', 'y', 'z', 'é€', x'0100', x'0100', x'00ff', 'b c', 'z,x', '[1]'),
  (12, '', '', '', '', '', '', '', '', '', 'a', '', '{}'),
  (13, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
