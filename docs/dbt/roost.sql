{# Adapts dbt-starrocks to Roost, and to packages written for other warehouses. Copy this file into your project's macros/. #}

{# A profile cannot set variables, and hooks miss tests and introspective queries. #}
{% macro statement(name=none, fetch_result=false, auto_begin=true, language='sql') -%}
  {%- if execute -%}
    {%- set sql = caller() -%}
    {%- if target.type == 'starrocks' -%}
      {%- do adapter.execute("SET sql_mode = concat(replace(@@sql_mode, ',STANDARD_SQL', ''), ',STANDARD_SQL')") -%}
    {%- endif -%}
    {%- call dbt.statement(name, fetch_result, auto_begin, language) %}{{ sql }}{% endcall -%}
  {%- endif -%}
{%- endmacro %}

{# == Materializations: the adapter's ignore `grants`, except for views. == #}
{% materialization table, adapter='starrocks' %}
  {% set result = dbt.materialization_table_starrocks() %}
  {% do persist_docs(result.relations[0], model) %}
  {{ return(roost_granted(result)) }}
{% endmaterialization %}

{% materialization incremental, adapter='starrocks' %}
  {{ return(roost_granted(dbt.materialization_incremental_starrocks())) }}
{% endmaterialization %}

{% materialization snapshot, adapter='starrocks' %}
  {{ return(roost_granted(dbt.materialization_snapshot_starrocks())) }}
{% endmaterialization %}

{% macro starrocks__post_snapshot(staging) %}{% do adapter.drop_relation(staging) %}{% endmacro %}

{# == Grants: a grantee is a user, or role:NAME. == #}
{% macro roost_granted(result) %}
  {% do apply_grants(result.relations[0], config.get('grants'), true) %}
  {{ return(result) }}
{% endmacro %}

{% macro starrocks__apply_grants(relation, grant_config, should_revoke) %}
  {% if grant_config %}
    {% set current, wanted = {}, {} %}
    {% for privilege, grantees in grant_config.items() %}
      {% do wanted.setdefault(privilege | upper, []).extend(grantees) %}
    {% endfor %}
    {% for row in run_query('SHOW GRANTS ON ' ~ relation) %}
      {% do current.setdefault(row.privilege_type, []).append(('role:' if row.grantee_type == 'ROLE' else '') ~ row.grantee) %}
    {% endfor %}
    {% do roost_change_grants('REVOKE', relation, 'FROM', current, wanted) %}
    {% do roost_change_grants('GRANT', relation, 'TO', wanted, current) %}
  {% endif %}
{% endmacro %}

{# Names are case-sensitive, which dbt's diff_of_two_dicts ignores. #}
{% macro roost_change_grants(verb, relation, preposition, grants, excluded) %}
  {% for privilege, grantees in grants.items() %}
    {% for name in grantees if name not in excluded.get(privilege, []) %}
      {% call statement('grants') %}
        {{ verb }} {{ privilege }} ON {{ relation }} {{ preposition }}
        {% if name.startswith('role:') %} ROLE {{ roost_string(name[5:]) }}
        {% else %} USER {{ name if name.startswith("'") else roost_string(name) }} {% endif %}
      {% endcall %}
    {% endfor %}
  {% endfor %}
{% endmacro %}

{# == Incremental strategies. The adapter's default appends, or with a unique_key upserts into a Primary Key table. == #}
{% macro starrocks__validate_get_incremental_strategy(config) %}
  {% set strategy = config.get('incremental_strategy') %}
  {% set is_iceberg = (config.get('catalog') or target.catalog or 'default_catalog') != 'default_catalog' %}
  {% if is_iceberg and strategy == 'merge' %}{{ return('merge_rows') }}{% endif %}
  {% if is_iceberg and strategy == 'delete+insert' and is_incremental() %}
    {% do exceptions.raise_compiler_error('On an Iceberg table, delete+insert would be two commits; use the merge strategy') %}
  {% endif %}
  {% for option in ['merge_update_columns', 'merge_exclude_columns', 'incremental_predicates', 'predicates']
     if strategy == 'merge' and config.get(option) %}
    {% do exceptions.raise_compiler_error('The merge strategy replaces whole rows by their key, and does not support ' ~ option) %}
  {% endfor %}
  {% set added = {'delete+insert': 'replace_keys', 'append': 'default', 'merge': 'replace_keys'} %}
  {{ return(added.get(strategy) or dbt.starrocks__validate_get_incremental_strategy(config)) }}
{% endmacro %}

{# With these strategies the unique_key may repeat, be NULL or follow other columns, unlike a primary key. #}
{% macro starrocks__olap_table(is_create_table_as) %}
  {% set clauses = dbt.starrocks__olap_table(is_create_table_as) %}
  {% if config.get('incremental_strategy') in ['delete+insert', 'merge', 'append'] and config.get('table_type') != 'PRIMARY' %}
    {{ return(modules.re.sub('^\\s*PRIMARY KEY \\([^)]*\\)', ' ', clauses)) }}
  {% endif %}
  {{ return(clauses) }}
{% endmacro %}

{# Packages set partition_by for BigQuery or Spark. The adapter would read a mapping's keys, or a string's letters, as columns. #}
{% macro starrocks__partition_by(p_type, cols, init) %}
  {% if cols is mapping or (cols is string and cols | length > 1) %}
    {% if config.get('materialized') == 'incremental'
       and config.get('incremental_strategy') in ['insert_overwrite', 'dynamic_overwrite', 'microbatch'] %}
      {% do exceptions.raise_compiler_error("partition_by is not a list, so each run would replace the whole table; "
        ~ "specify a list, partition_type='Expr' and incremental_strategy='dynamic_overwrite'") %}
    {% endif %}
    {% do log(this ~ ": partition_by is ignored; to partition the table, specify a list and partition_type='Expr'", info=true) %}
    {{ return('') }}
  {% endif %}
  {{ return(dbt.starrocks__partition_by(p_type, cols, init)) }}
{% endmacro %}

{% macro get_incremental_replace_keys_sql(args) %}
  {% set key = config.get('unique_key') %}
  {% do run_query('BEGIN') %}
  {% if key %}
    {% call statement('delete') %}
      DELETE FROM {{ args.target_relation }} AS DBT_INTERNAL_DEST
      WHERE EXISTS (SELECT 1 FROM {{ args.temp_relation }} AS DBT_INTERNAL_SOURCE WHERE
        {% for column in ([key] if key is string else key) %}
          {{ 'AND' if not loop.first }} DBT_INTERNAL_SOURCE.{{ column }} = DBT_INTERNAL_DEST.{{ column }}
        {% endfor %})
      {% for predicate in args.incremental_predicates or [] %} AND ({{ predicate }}) {% endfor %}
    {% endcall %}
  {% endif %}
  {% do run_query(get_insert_into_sql(args.target_relation, args.temp_relation, args.dest_columns)) %}
  {{ return('COMMIT') }}
{% endmacro %}

{# On Iceberg, DELETE and INSERT would be two commits. dbt's own MERGE leaves the inserted columns unqualified, which is ambiguous. #}
{% macro get_incremental_merge_rows_sql(args) %}
  {% set key = config.get('unique_key') %}
  {% if not key %}{{ return(get_insert_into_sql(args.target_relation, args.temp_relation, args.dest_columns)) }}{% endif %}
  {% set columns = args.dest_columns | map(attribute='quoted') | list %}
  {% set updated = get_merge_update_columns(config.get('merge_update_columns'), config.get('merge_exclude_columns'), args.dest_columns) %}
  MERGE INTO {{ args.target_relation }} AS DBT_INTERNAL_DEST USING {{ args.temp_relation }} AS DBT_INTERNAL_SOURCE ON
  {% for column in ([key] if key is string else key) %}
    {{ 'AND' if not loop.first }} DBT_INTERNAL_SOURCE.{{ column }} = DBT_INTERNAL_DEST.{{ column }}
  {% endfor %}
  {% for predicate in args.incremental_predicates or [] %} AND ({{ predicate }}) {% endfor %}
  WHEN MATCHED THEN UPDATE SET {% for column in updated %}{{ ', ' if not loop.first }}{{ column }} = DBT_INTERNAL_SOURCE.{{ column }}{% endfor %}
  WHEN NOT MATCHED THEN INSERT ({{ columns | join(', ') }}) VALUES (DBT_INTERNAL_SOURCE.{{ columns | join(', DBT_INTERNAL_SOURCE.') }})
{% endmacro %}

{% macro starrocks__alter_column_type(relation, column_name, new_column_type) %}
  {% do run_query('ALTER TABLE ' ~ relation ~ ' MODIFY COLUMN ' ~ adapter.quote(column_name) ~ ' ' ~ new_column_type) %}
{% endmacro %}

{# == persist_docs == #}
{% macro roost_string(text) %}{{ return("'" ~ text | replace('\\', '\\\\') | replace("'", "''") ~ "'") }}{% endmacro %}

{% macro starrocks__persist_docs(relation, model, for_relation, for_columns) %}
  {% set about = model.description if for_relation and config.persist_relation_docs() else '' %}
  {% set comments = {} %}
  {% for name, column in model.columns.items() if for_columns and config.persist_column_docs() and column.description %}
    {% do comments.update({name | lower: ' COMMENT ' ~ roost_string(column.description)}) %}
  {% endfor %}
  {% set columns = [] %}
  {% for row in (run_query('DESC ' ~ relation) if comments else []) if relation.is_view or row[0] | lower in comments %}
    {% do columns.append(adapter.quote(row[0]) ~ comments.get(row[0] | lower, '')) %}
  {% endfor %}
  {% if relation.is_view and (about or columns) %}
    {% call statement('comments') %}
      ALTER VIEW {{ relation }} {% if columns %}({{ columns | join(', ') }}){% endif %} COMMENT {{ roost_string(about) }}
      AS {{ model.compiled_code }}
    {% endcall %}
  {% else %}
    {% if about %}{% do run_query('ALTER TABLE ' ~ relation ~ ' COMMENT = ' ~ roost_string(about)) %}{% endif %}
    {% for some in columns | batch(100) %} {# the limit of one ALTER TABLE #}
      {% do run_query('ALTER TABLE ' ~ relation ~ ' MODIFY COLUMN ' ~ some | join(', MODIFY COLUMN ')) %}
    {% endfor %}
  {% endif %}
{% endmacro %}

{# == Cross-database macros == #}
{# dbt counts the boundaries between two times, and its weeks start on Sunday. The adapter counts whole units. #}
{% macro starrocks__datediff(first_date, second_date, datepart) -%}
  {%- set unit = datepart | lower -%}
  date_diff('{{ unit }}'
  {%- for time in [second_date, first_date] -%}
    , date_trunc('{{ unit }}', CAST({{ time }} AS DATETIME){{ ' + INTERVAL 1 DAY' if unit == 'week' }})
  {%- endfor %})
{%- endmacro %}

{% macro starrocks__length(expression) -%} char_length({{ expression }}) {%- endmacro %}

{% macro starrocks__cast_bool_to_text(field) -%}
  CASE WHEN {{ field }} THEN 'true' WHEN NOT ({{ field }}) THEN 'false' END
{%- endmacro %}

{% macro starrocks__split_part(string_text, delimiter_text, part_number) -%}
  coalesce(split_part({{ string_text }}, {{ delimiter_text }}, {{ part_number }}), left({{ string_text }}, 0))
{%- endmacro %}

{% macro starrocks__listagg(measure, delimiter_text, order_by_clause, limit_num) -%}
  {%- if limit_num -%}
    array_join(array_slice(array_agg({{ measure }} {{ order_by_clause or '' }}), 1, {{ limit_num }}), {{ delimiter_text }})
  {%- else -%}
    string_agg({{ measure }}, {{ delimiter_text }} {{ order_by_clause or '' }})
  {%- endif -%}
{%- endmacro %}

{% macro starrocks__array_concat(array_1, array_2) -%} array_concat({{ array_1 }}, {{ array_2 }}) {%- endmacro %}

{% macro starrocks__current_timestamp_in_utc_backcompat() -%} utc_timestamp() {%- endmacro %}

{# == Macros that the package dbt_utils dispatches == #}
{# The default loses rows that contain a NULL. #}
{% macro starrocks__deduplicate(relation, partition_by, order_by) -%}
  SELECT * FROM {{ relation }} QUALIFY row_number() OVER (PARTITION BY {{ partition_by }} ORDER BY {{ order_by }}) = 1
{%- endmacro %}

{# The adapter leaves target.database undefined. #}
{% macro starrocks__get_relations_by_pattern(schema_pattern, table_pattern, exclude, database) %}
  {{ return(dbt_utils.default__get_relations_by_pattern(schema_pattern, table_pattern, exclude, database or target.catalog)) }}
{% endmacro %}

{% macro starrocks__get_relations_by_prefix(schema, prefix, exclude, database) %}
  {{ return(starrocks__get_relations_by_pattern(schema, prefix ~ '%', exclude, database)) }}
{% endmacro %}

{# == Macros that the package fivetran_utils dispatches == #}
{% macro starrocks__timestamp_diff(first_date, second_date, datepart) -%}
  {{ dbt.datediff(first_date, second_date, datepart) }}
{%- endmacro %}

{% macro starrocks__json_parse(string, string_path) -%}
  get_json_string({{ string }}, '${% for key in string_path %}{{ "[%d]" % key if key is number else '."%s"' % key }}{% endfor %}')
{%- endmacro %}

{% macro starrocks__json_extract(string, string_path) -%} {{ starrocks__json_parse(string, [string_path]) }} {%- endmacro %}

{% macro starrocks__percentile(percentile_field, partition_field, percent) -%}
  percentile_cont({{ percentile_field }}, {{ percent }}) OVER (PARTITION BY {{ partition_field }})
{%- endmacro %}
