-- Shapes of reports that resist aggregation in the scan: many groups, many distinct values, statistics and arrays.
-- @ data
CREATE TABLE vendor AS SELECT 'V-' || lpad(n::VARCHAR, 6, '0') AS vendor, 'Vendor ' || n AS name, 'country ' || n % 25 AS country
FROM range(60000) r(n);
CREATE TABLE payment AS SELECT n AS id, DATE '2024-01-01' + (n * 366 // {rows})::INT AS day,
  'V-' || lpad((hash(n, 1) % 60000)::VARCHAR, 6, '0') AS vendor, 'INV-' || (n // 3 * 7919 % 10000019) AS invoice,
  (hash(n, 2) % 900000)::BIGINT * 7919 AS payer, ['card', 'wire', 'cheque', 'cash', 'credit'][1 + (hash(n, 3) % 5)::INT] AS method,
  'CC-' || hash(n, 4) % 300 AS center, ((hash(n, 5) % 900000)::INT * 0.01)::DECIMAL(18, 2) AS amount, (hash(n, 6) % 40)::INT AS days_late,
  (hash(n, 7) % 100000)::INT / 977 AS score, list_transform(range((hash(n, 8) % 5)::INT), lambda i: (hash(n, i) % 50)::INT) AS tags
FROM range({rows}) r(n);
-- @ roost
CREATE TABLE vendor (vendor VARCHAR(20) NOT NULL, name VARCHAR(40), country VARCHAR(20)) DISTRIBUTED BY HASH(vendor) BUCKETS 1;
CREATE TABLE payment (id BIGINT NOT NULL, day DATE, vendor VARCHAR(20), invoice VARCHAR(20), payer BIGINT, method VARCHAR(10),
  center VARCHAR(10), amount DECIMAL(18, 2), days_late INT, score DOUBLE, tags ARRAY<INT>) DISTRIBUTED BY HASH(id) BUCKETS 4;
-- @ q negation
SELECT center, sum(CASE WHEN method IN ('card', 'wire') THEN amount WHEN method NOT IN ('cash') THEN -amount END),
  sum(CASE WHEN NOT (days_late IN (1, 2, 3, 5, 8, 13, 21, 34, 35, 36)) THEN -amount ELSE 0 END)
FROM payment WHERE day >= '2024-01-05' GROUP BY 1
-- @ q filtered
SELECT name, month(day), sum(amount) FROM payment JOIN vendor USING (vendor) WHERE country = 'country 3' AND day >= '2024-01-05'
GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 5000
-- @ q distinct
SELECT method, count(DISTINCT vendor), count(DISTINCT invoice), count(DISTINCT payer) FROM payment WHERE day >= '2024-01-05' GROUP BY 1
-- @ q window
SELECT center, month(day), sum(amount), sum(sum(amount)) OVER (PARTITION BY center ORDER BY month(day)) FROM payment
WHERE day >= '2024-01-05' GROUP BY center, month(day)
-- @ q stddev
SELECT center, stddev_samp(amount), var_pop(days_late) FROM payment WHERE day >= '2024-01-05' GROUP BY 1
-- @ q stddev_real
SELECT center, stddev_samp(score), avg(score) FROM payment WHERE day >= '2024-01-05' GROUP BY 1
-- @ q corr
SELECT country, corr(amount, days_late), covar_samp(amount, days_late) FROM payment JOIN vendor USING (vendor)
WHERE day >= '2024-01-05' GROUP BY 1
-- @ q max_by
SELECT center, max_by(invoice, id), min_by(amount, id), sum(amount) FROM payment WHERE day >= '2024-01-05' GROUP BY 1
-- @ q contains
SELECT center, sum(amount) FROM payment WHERE array_contains(tags, 7) AND day >= '2024-01-05' GROUP BY 1
-- @ q unnest
SELECT tag, sum(amount) FROM payment, unnest(tags) u(tag) WHERE day >= '2024-01-05' GROUP BY 1
-- @ q unique
SELECT invoice, payer, count(*), sum(amount) FROM payment WHERE day >= '2024-01-05' GROUP BY 1, 2 ORDER BY 4 DESC, 1, 2 LIMIT 10
