-- set decimal.handling.mode=string
-- set binary.handling.mode=hex
-- set bigint.unsigned.handling.mode=precise
-- set time.precision.mode=connect
CREATE TABLE a (id int PRIMARY KEY, n decimal(10,2), b varbinary(4), bu bigint unsigned, d date, t time(3), dt datetime(6));
INSERT INTO a VALUES (1, 1.50, x'00ff', 18446744073709551615, '2024-02-29', '13:14:15.123', '2024-02-29 13:14:15.123456');

-- stream
INSERT INTO a VALUES (11, 1.50, x'00ff', 18446744073709551615, '2024-02-29', '13:14:15.123', '2024-02-29 13:14:15.123456');
