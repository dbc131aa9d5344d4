{{ config(materialized='incremental', incremental_strategy='insert_overwrite') }}
select *, @@sql_mode as modes from shop.accounts
