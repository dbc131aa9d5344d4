{{ config(materialized='incremental', incremental_strategy='merge', unique_key='id') }}
select balance, id from shop.accounts
{% if is_incremental() %} where changed = (select max(changed) from shop.accounts) {% endif %}
