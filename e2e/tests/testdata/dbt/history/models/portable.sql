select "id" || '.' || {{ dbt.cast_bool_to_text('id = 1') }} as "key", '1595.28'::numeric as amount,
    {{ dbt.datediff("'2026-01-31'", dbt.date(2026, 2, 1), 'month') }} as months,
    {{ dbt.datediff("'2026-01-31'", "'2026-02-01'", 'week') }} as weeks,
    {{ dbt.length("'Köln'") }} as letters, {{ dbt.split_part("'a'", "','", 2) }} as part,
    (select {{ dbt.listagg('id', "'-'", 'order by id', 2) }} from shop.accounts) as ids,
    {{ starrocks__json_parse("'{\"a\": [5]}'", ['a', 0]) }} as item,
    {{ starrocks__percentile('id', 'id', 0.5) }} as median
from shop.accounts where id = 1
