#include "engine/parser/dialect/harmless.h"

#include <fnmatch.h>

#include "lib/base/mem.h"

static const char patterns[] =
	/* Addresses */
	"path location uri *[._-]uri *.uris *[._]url *.endpoint *[.-]region warehouse *.warehouse "
	"*.iam_role_arn *.catalog_id driver_class "
	/* Kinds and amounts */
	"type *[._]type format *[._]format *_num *_number *_size *_rows *_ratio *_limit *_ttl "
	"*_sec *_second *_seconds *[._]ms *_interval timeout *_timeout timezone *.time_zone "
	/* Tables, views and backups */
	"bloom_filter_columns colocate_with compression compression_codec *_constraints "
	"datacache.partition_duration dynamic_partition.* partition_retention_condition "
	"storage_medium storage_volume write_quorum labels.location resource_group "
	"excluded_*_tables query_rewrite_consistency backup_timestamp "
	/* Loads and exports */
	"csv.* column_separator line_delimiter row_delimiter columns_from_path partition_by "
	"file_name_prefix jsonpaths json_root merge_condition kafka_broker_list kafka_topic "
	"kafka_partitions kafka_offsets property.kafka_default_offsets property.group.id "
	"property.security.protocol property.sasl.mechanism "
	/* Accounts from a directory */
	"authentication_chain required_issuer required_audience groups_field *_attr *_root_dn "
	"ldap_group_dn ldap_group_filter ldap_cache_max_stale_time *_trust_store_path "
	"group_provider permitted_groups principal_field *_base_dn *_server_host *_server_port";

static bool may_hold_login(struct str value)
{
	bool parameters = false;
	for (size_t i = 0; i < value.len; i++) {
		if (value.p[i] == '@' || (parameters && value.p[i] == '='))
			return true;
		parameters |= strchr("?;&#", value.p[i]) != NULL;
	}
	return false;
}

bool sql_is_harmless_property(struct str name, struct str value)
{
	enum { NAME_BYTES = 128 };
	if (!value.len || str_caseeqs(value, "true") || str_caseeqs(value, "false"))
		return true;
	if (!name.len || name.len > NAME_BYTES || may_hold_login(value))
		return false;
	autofree char *text = str_dup(name);
	for (struct str rest = str_of(patterns), one; str_split(&rest, ' ', &one);) {
		autofree char *pattern = str_dup(one);
		if (fnmatch(pattern, text, FNM_CASEFOLD) == 0)
			return true;
	}
	return false;
}
