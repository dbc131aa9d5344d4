{{ config(materialized='incremental', incremental_strategy='delete+insert', unique_key='id') }}
select id, balance from shop.accounts cross join (select 1 as line union all select 2) lines
{% if is_incremental() %} where changed = (select max(changed) from shop.accounts) {% endif %}
