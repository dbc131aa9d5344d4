/* How a Routine Load job logs in to Kafka and decodes its messages. An empty property counts as absent, so ALTER can remove one. */
#include "engine/common/s3/identity.h"
#include "engine/parser/dialect/lex.h"
#include "engine/sql/load/routine.h"
#include "engine/sql/session/authorize.h"
#include "lib/data/json.h"

#define OAUTH "property.sasl.oauthbearer."
#define MSK "aws.msk."
#define REGISTRY "confluent.schema.registry.url"
#define TOKEN_URL OAUTH "token.endpoint.url"

static const char *property(const json_t *is, const char *name)
{
	return data_str(json_object_get(json_object_get(is, "kafka"), name)).p;
}

static bool has_prefix(const json_t *is, const char *prefix)
{
	_cleanup_json_ json_t *names = data_keys(json_object_get(is, "kafka"));
	DATA_EACH(name, names)
		if (str_starts(data_str(name), prefix) && *property(is, data_str(name).p))
			return true;
	return false;
}

static bool is_debezium(const json_t *is)
{
	return strcasecmp(data_text(is, "properties.envelope"), "debezium") == 0;
}

bool sql_routine_is_source_property(const char *name)
{
	if (str_starts(str_of(name), OAUTH))
		return sql_job_word_in(
			name + strlen(OAUTH),
			"method token.endpoint.url client.id client.secret scope extensions");
	if (str_starts(str_of(name), MSK))
		return sql_job_word_in(name + strlen(MSK),
		                       "region access_key secret_key session_token iam_role_arn "
		                       "external_id sts.endpoint sts.region use_instance_profile "
		                       "use_aws_sdk_default_behavior use_web_identity_token_file");
	return strcmp(name, REGISTRY) == 0;
}

static json_t *login_of(const json_t *is)
{
	if (*property(is, TOKEN_URL))
		return json_pack("{s:s, s:s, s:s, s:s, s:s}", "url", property(is, TOKEN_URL),
		                 "client", property(is, OAUTH "client.id"), "secret",
		                 property(is, OAUTH "client.secret"), "scope",
		                 property(is, OAUTH "scope"), "extensions",
		                 property(is, OAUTH "extensions"));
	const char *region = property(is, MSK "region");
	json_t *identity = *region ? s3_identity_of(json_object_get(is, "kafka"), MSK) : NULL;
	return identity ? json_pack("{s:o, s:s}", "identity", identity, "region", region) : NULL;
}

json_t *sql_routine_source(const json_t *is)
{
	const char *registry = property(is, REGISTRY);
	return json_pack("{s:o*, s:s*, s:b}", "login", login_of(is), "registry",
	                 *registry ? registry : NULL, "debezium", is_debezium(is));
}

json_t *sql_routine_clauses(const json_t *is)
{
	json_t *clauses = json_object();
	bool avro = *property(is, REGISTRY);
	json_object_update(clauses, json_object_get(is, "headers"));
	if (avro)
		json_object_set_new(clauses, "format", json_string("json"));
	return clauses;
}

bool sql_routine_is_typed(const struct sql_job *j)
{
	return is_debezium(j->is) || *property(j->is, REGISTRY);
}

static bool has_name(const json_t *names, const char *name)
{
	DATA_EACH(one, names)
		if (str_caseeqs(data_str(one), name))
			return true;
	return false;
}

/* Lists the fields of COLUMNS, and adds to `needed` the names in the expressions of needed columns. */
static void read_columns(struct str columns, json_t *fields, json_t *needed)
{
	_cleanup_json_ json_t *keys = json_copy(needed);
	struct sql_lexer lx;
	struct sql_token t;
	size_t position = 0; /* in the item */
	bool is_key = false;
	sql_lex_init(&lx, columns);
	for (int depth = 0; sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END;) {
		autofree char *name = t.kind == SQL_TOK_WORD || t.kind == SQL_TOK_QUOTED
		                              ? sql_token_value(&t)
		                              : NULL;
		depth += (str_eqs(t.text, "(") || str_eqs(t.text, "[")) -
		         (str_eqs(t.text, ")") || str_eqs(t.text, "]"));
		position = !depth && str_eqs(t.text, ",") ? 0 : position + 1;
		if (position == 1) {
			json_array_append_new(fields, json_string(str_of(name).p));
			is_key = has_name(keys, str_of(name).p);
		} else if (position == 2 && str_eqs(t.text, "=")) {
			json_array_remove(fields, json_array_size(fields) - 1);
		} else if (name && is_key) {
			json_array_append_new(needed, json_string(name));
		}
	}
}

json_t *sql_routine_key_fields(const struct sql_job *j, const json_t *headers)
{
	if (!is_debezium(j->is))
		return NULL;
	_cleanup_json_ json_t *needed = json_array(), *fields = json_array(),
			      *paths = json_loads(data_text(headers, "jsonpaths"), 0, NULL);
	const struct str columns = str_of(data_text(headers, "columns"));
	meta_rdlock(j->meta);
	const struct meta_table *t = meta_table(j->meta, j->db, j->table);
	for (size_t i = 0; t && i < t->n_columns; i++)
		if (t->columns[i].key)
			json_array_append_new(needed, json_string(t->columns[i].name));
	read_columns(columns, fields, needed);
	for (size_t i = 0, listed = json_array_size(fields); t && !listed && i < t->n_columns; i++)
		json_array_append_new(fields, json_string(t->columns[i].name));
	meta_rdunlock(j->meta);
	json_t *found = json_array();
	DATA_EACH(field, fields) {
		const char *path = data_str(json_array_get(paths, field_at)).p;
		path += strspn(path, "$.\"");
		if (has_name(needed, data_str(field).p))
			json_array_append_new(found,
			                      *path ? json_stringn(path, strcspn(path, ".[\""))
			                            : json_copy(field));
	}
	return found;
}

int sql_routine_authorize_login(struct sql_job *j, struct err *err)
{
	_cleanup_json_ json_t *login = login_of(j->is);
	return data_get(login, "identity.source")
	               ? sql_may(j->session, META_ON_SYSTEM, NULL, NULL, META_MAY(FILE), err)
	               : 0;
}

/* A password with a slash or a space would not be recognized as a secret. */
static int check_url(const json_t *is, const char *name, struct err *err)
{
	const struct str url = str_of(property(is, name));
	const char *host = str_starts(url, "http://") || str_starts(url, "https://")
	                           ? url.p + strcspn(url.p, "/") + 2
	                           : "";
	if (url.len && (!*host || strpbrk(host, "?#, ") || strchr(host + strcspn(host, "/"), '@')))
		return err_set(err, SQL_ERR(1064),
		               "'%s' must be one HTTP or HTTPS URL without a query, and with any "
		               "credentials percent-encoded",
		               name);
	return 0;
}

static int check_login(const json_t *is, struct err *err)
{
	_cleanup_json_ json_t *config = sql_routine_client_config(is), *login = login_of(is);
	const char *one = data_get_str(config, "sasl\\.mechanism"),
		   *other = data_get_str(config, "sasl\\.mechanisms");
	const char *mechanism = str_of(one ? one : other).p, *method = property(is, OAUTH "method");
	bool sasl = strcasestr(data_text(config, "security\\.protocol"), "sasl");
	bool oauth = has_prefix(is, OAUTH), msk = has_prefix(is, MSK);
	/* librdkafka's default is Kerberos. */
	if (sasl && (!one == !other ||
	             !sql_job_word_in(mechanism, "PLAIN SCRAM-SHA-256 SCRAM-SHA-512 OAUTHBEARER")))
		return err_set(err, SQL_ERR(1235),
		               "'property.sasl.mechanism' must be PLAIN, SCRAM-SHA-256, "
		               "SCRAM-SHA-512 or OAUTHBEARER");
	if (!sasl || strcasecmp(mechanism, "OAUTHBEARER") != 0)
		return oauth || msk ? err_set(err, SQL_ERR(1064),
		                              "The properties '%s*' require a SASL protocol with "
		                              "the mechanism OAUTHBEARER",
		                              msk ? MSK : OAUTH)
		                    : 0;
	if (!login || oauth == msk ||
	    (oauth && (!*data_text(login, "client") || !*data_text(login, "secret"))))
		return err_set(err, SQL_ERR(1064),
		               "OAUTHBEARER requires either '" TOKEN_URL
		               "' with client.id and client.secret, or '" MSK
		               "region' with AWS credentials");
	if (*method && strcasecmp(method, "oidc") != 0)
		return err_set(err, SQL_ERR(1235), "'" OAUTH "method' must be oidc");
	return check_url(is, TOKEN_URL, err);
}

static bool has_primary_key(const struct sql_job *j)
{
	_cleanup_meta_rdunlock_ struct meta *m = j->meta;
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, j->db, j->table);
	return t && t->keys_type == META_KEYS_PRIMARY;
}

static int check_format(const struct sql_job *j, struct err *err)
{
	const struct str format = str_of(data_text(j->is, "properties.format")),
			 envelope = str_of(data_text(j->is, "properties.envelope"));
	bool csv = !format.len || str_caseeqs(format, "csv"), avro = str_caseeqs(format, "avro");
	if (!csv && !avro && !str_caseeqs(format, "json"))
		return err_set(err, SQL_ERR(1235),
		               "Routine Load supports the formats CSV, JSON and Avro");
	if (avro == !*property(j->is, REGISTRY))
		return err_set(err, SQL_ERR(1064),
		               "The format Avro and '" REGISTRY "' require each other");
	if (envelope.len && !is_debezium(j->is) && !str_caseeqs(envelope, "none"))
		return err_set(err, SQL_ERR(1064), "'envelope' must be debezium or none");
	if (is_debezium(j->is) &&
	    (csv || *data_text(j->is, "properties.json_root") || !has_primary_key(j)))
		return err_set(err, SQL_ERR(1064),
		               "The Debezium envelope requires a Primary Key table, and JSON or "
		               "Avro without json_root");
	return check_url(j->is, REGISTRY, err);
}

int sql_routine_check_source(struct sql_job *j, struct err *err)
{
	if (check_format(j, err) < 0 || check_login(j->is, err) < 0)
		return err->code;
	return sql_routine_authorize_login(j, err);
}
