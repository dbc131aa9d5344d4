# Only the root project can override dbt's macros, so it lists this directory in its own macro-paths.
name: roost
macro-paths: []
on-run-start:
  - >-
    {% if roost_schema is not defined %}
    {{ exceptions.raise_compiler_error("Add dbt_packages/roost to macro-paths in dbt_project.yml, and delete any copy of roost.sql") }}
    {% endif %}
  # dbt never commits these hooks, and Roost does not recognize it by every query-comment.
  - "{{ 'SET autocommit = 1' if target.type == 'starrocks' }}"
on-run-end:
  - "{{ 'SET autocommit = 1' if target.type == 'starrocks' }}"
