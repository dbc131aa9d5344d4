-- Month-end reports on the tables of ledger.sql. monthend_bench.py reads them.
-- "values NAME": the choices for {NAME}. "narrow NAME WEIGHT": a report for a few entities, a department or an account.
-- "broad NAME WEIGHT": an additive report for a region, a division or the whole company.
-- {first} and {last} are the first and last day of a month, and recent months are the most frequent.
-- @ values entities
SELECT array_to_string(list('''' || entity_code || '''' ORDER BY entity_code)[1:n], ', ') FROM entity, range(1, 6) t(n) GROUP BY country, n
-- @ values entity
SELECT entity_code FROM entity
-- @ values country
SELECT country FROM entity GROUP BY 1
-- @ values region
SELECT region FROM entity GROUP BY 1
-- @ values division
SELECT division FROM cost_center GROUP BY 1
-- @ values department
SELECT department FROM cost_center GROUP BY 1
-- @ values type
SELECT account_type FROM account GROUP BY 1
-- @ values account
SELECT account_code FROM journal GROUP BY 1
-- @ values node
SELECT account_code FROM account ORDER BY 1 LIMIT 30 OFFSET 1
-- @ values document
SELECT DISTINCT document_id FROM journal WHERE day(posting_date) = 15 AND hash(document_id) % 31 = 0
-- @ narrow totals 3
SELECT source, count(*), sum(amount) FROM {journal} WHERE posting_date BETWEEN '{first}' AND '{last}' AND entity_code IN ({entities}) GROUP BY source ORDER BY source
-- @ narrow trial 3
SELECT account_code, sum(greatest(amount, 0)) AS debit, -sum(least(amount, 0)) AS credit FROM {journal} WHERE posting_date <= '{last}' AND entity_code IN ({entities}) GROUP BY account_code ORDER BY account_code
-- @ narrow income 4
SELECT report_line, year(posting_date) AS y, month(posting_date) AS m, sum(amount) FROM {journal} j JOIN entity e ON j.entity_code = e.entity_code JOIN account a ON j.account_code = a.account_code
WHERE country = '{country}' AND account_type NOT IN ('Asset', 'Liability') AND posting_date BETWEEN DATE '{first}' - INTERVAL 11 MONTH AND '{last}' GROUP BY 1, 2, 3 ORDER BY 1, 2, 3
-- @ narrow department 3
SELECT manager, sum(CASE WHEN month(posting_date) <= 6 THEN amount END) AS first_half, sum(CASE WHEN month(posting_date) > 6 THEN amount END) AS second_half
FROM {journal} j JOIN cost_center c ON j.cost_center_code = c.cost_center_code WHERE department = '{department}' AND year(posting_date) = {year} GROUP BY manager ORDER BY manager
-- @ narrow variance 2
SELECT b.report_line, sum(planned) AS planned, sum(spent) AS spent FROM budget b LEFT JOIN (
  SELECT report_line, month(posting_date) AS m, sum(amount) AS spent FROM {journal} j JOIN account a ON j.account_code = a.account_code JOIN cost_center c ON j.cost_center_code = c.cost_center_code
  WHERE department = '{department}' AND posting_date BETWEEN '{year}-01-01' AND '{last}' GROUP BY 1, 2) s ON b.report_line = s.report_line AND b.fiscal_month = s.m
WHERE b.department = '{department}' GROUP BY 1 ORDER BY 1
-- @ narrow convert 2
SELECT entity_code, year(posting_date) AS y, month(posting_date) AS m, sum(amount * rate) FROM {journal} j JOIN fx ON posting_date = rate_date AND j.currency = fx.currency
WHERE posting_date BETWEEN DATE '{first}' - INTERVAL 23 MONTH AND '{last}' AND entity_code IN ({entities}) GROUP BY 1, 2, 3 ORDER BY 1, 2, 3
-- @ narrow hierarchy 2
WITH RECURSIVE below AS (SELECT account_code AS branch, account_code AS leaf FROM account WHERE parent_code = '{node}' UNION ALL SELECT branch, account_code FROM below JOIN account ON parent_code = leaf)
SELECT branch, country, sum(amount) FROM {journal} j JOIN below ON account_code = leaf JOIN entity e ON j.entity_code = e.entity_code WHERE region = '{region}' AND posting_date <= '{last}' GROUP BY 1, 2 ORDER BY 1, 2
-- @ narrow vendors 1
SELECT vendor_id, sum(amount) AS total, count(DISTINCT document_id) FROM {journal} WHERE posting_date BETWEEN DATE '{first}' - INTERVAL 2 MONTH AND '{last}' AND entity_code = '{entity}' AND vendor_id IS NOT NULL
GROUP BY vendor_id ORDER BY total DESC, vendor_id LIMIT 20
-- @ narrow choices 1
SELECT currency FROM {journal} WHERE entity_code IN ({entities}) GROUP BY currency ORDER BY currency
-- @ narrow lines 3
SELECT * FROM {journal} WHERE posting_date BETWEEN DATE '{first}' - INTERVAL 2 MONTH AND '{last}' AND entity_code IN ({entities}) AND account_code = '{account}' ORDER BY 1, 2, 3 LIMIT 500
-- @ narrow document 1
SELECT * FROM {journal} WHERE document_id = '{document}' ORDER BY 1, 3
-- @ broad trial 2
SELECT account_code, sum(greatest(amount, 0)) AS debit, -sum(least(amount, 0)) AS credit FROM {journal} j JOIN entity e ON j.entity_code = e.entity_code
WHERE region = '{region}' AND posting_date <= '{last}' GROUP BY account_code ORDER BY account_code
-- @ broad income 3
SELECT report_line, year(posting_date) AS y, month(posting_date) AS m, sum(amount) FROM {journal} j JOIN entity e ON j.entity_code = e.entity_code JOIN account a ON j.account_code = a.account_code
WHERE region = '{region}' AND account_type <> '{type}' AND posting_date BETWEEN DATE '{first}' - INTERVAL 11 MONTH AND '{last}' GROUP BY 1, 2, 3 ORDER BY 1, 2, 3
-- @ broad divisions 3
SELECT region, account_type, sum(amount), count(*) FROM {journal} j JOIN entity e ON j.entity_code = e.entity_code JOIN account a ON j.account_code = a.account_code
JOIN cost_center c ON j.cost_center_code = c.cost_center_code WHERE division = '{division}' AND posting_date BETWEEN DATE '{first}' - INTERVAL 23 MONTH AND '{last}' GROUP BY 1, 2 ORDER BY 1, 2
-- @ broad expenses 2
SELECT department, quarter(posting_date) AS q, sum(amount) FROM {journal} j JOIN cost_center c ON j.cost_center_code = c.cost_center_code JOIN account a ON j.account_code = a.account_code
WHERE account_type = '{type}' AND posting_date BETWEEN '{year}-01-01' AND '{last}' GROUP BY 1, 2 ORDER BY 1, 2
-- @ broad convert 2
SELECT year(posting_date) AS y, month(posting_date) AS m, sum(amount * rate) FROM {journal} j JOIN fx ON posting_date = rate_date AND j.currency = fx.currency JOIN entity e ON j.entity_code = e.entity_code
WHERE region = '{region}' AND posting_date BETWEEN DATE '{first}' - INTERVAL 11 MONTH AND '{last}' GROUP BY 1, 2 ORDER BY 1, 2
