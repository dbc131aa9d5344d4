{{ config(materialized='table') }}
select * from {{ ref('portable') }}
