#include "engine/sql/load/routine.h"
#include "engine/sql/query/external/files.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/warnings.h"
#include "lib/data/json.h"

#define PREFIX "property."
/* An allow-list, because other properties of librdkafka load libraries or run commands. */
#define CLIENT                                                                                  \
	"client.id client.rack security.protocol sasl.mechanism sasl.mechanisms sasl.username " \
	"sasl.password "                                                                        \
	"ssl.ca.pem ssl.certificate.pem ssl.key.pem ssl.key.password ssl.keystore.password "    \
	"ssl.cipher.suites "                                                                    \
	"ssl.endpoint.identification.algorithm enable.ssl.certificate.verification "            \
	"isolation.level check.crcs "                                                           \
	"broker.address.family socket.timeout.ms socket.keepalive.enable fetch.min.bytes "      \
	"fetch.wait.max.ms "                                                                    \
	"fetch.max.bytes max.partition.fetch.bytes fetch.message.max.bytes message.max.bytes "  \
	"receive.message.max.bytes api.version.request broker.version.fallback "                \
	"metadata.max.age.ms connections.max.idle.ms"
#define WORKER_FILES                                                                       \
	"ssl.ca.location ssl.certificate.location ssl.key.location ssl.keystore.location " \
	"ssl.crl.location"
#define IGNORED \
	"group.id enable.auto.commit auto.offset.reset session.timeout.ms max.poll.interval.ms"

static const char *client_name(const char *property)
{
	return str_starts(str_of(property), PREFIX) ? property + strlen(PREFIX) : "";
}

json_t *sql_routine_client_config(const json_t *is)
{
	json_t *kafka = json_object_get(is, "kafka"),
	       *config = json_pack("{s:s}", "bootstrap.servers",
	                           data_text(kafka, "kafka_broker_list"));
	for (void *at = json_object_iter(kafka); at; at = json_object_iter_next(kafka, at))
		if (sql_job_word_in(client_name(json_object_iter_key(at)), CLIENT " " WORKER_FILES))
			json_object_set(config, client_name(json_object_iter_key(at)),
			                json_object_iter_value(at));
	return config;
}

static int64_t offset_of(struct str text)
{
	int64_t n;
	return str_caseeqs(text, "OFFSET_END")         ? SQL_OFFSET_END
	       : str_caseeqs(text, "OFFSET_BEGINNING") ? SQL_OFFSET_BEGINNING
	       : str_to_i64(text, &n) == 0 && n >= 0   ? n
	                                               : SQL_OFFSET_INVALID;
}

int64_t sql_routine_default_offset(const json_t *is)
{
	const json_t *given =
		json_object_get(json_object_get(is, "kafka"), PREFIX "kafka_default_offsets");
	return given ? offset_of(data_str(given)) : SQL_OFFSET_END;
}

static int check_property(struct sql_job *j, const char *property, struct str value,
                          struct err *err)
{
	const char *name = client_name(property);
	if (sql_job_word_in(name, WORKER_FILES))
		return str_starts(value, "FILE:")
		               ? err_set(err, SQL_ERR(1235),
		                         "'%s': CREATE FILE is not supported; pass the PEM text, "
		                         "as in 'property.ssl.ca.pem'",
		                         property)
		               : sql_may(j->session, META_ON_SYSTEM, NULL, NULL, META_MAY(OPERATE),
		                         err);
	if (sql_job_word_in(name, IGNORED))
		sql_warn(j->session, 1618,
		         "The property '%s' is ignored: offsets are stored in the catalog",
		         property);
	else if (strcmp(name, "request.timeout.ms") == 0)
		sql_warn(j->session, 1618,
		         "The property '%s' is ignored: use 'property.socket.timeout.ms'",
		         property);
	else if (!sql_routine_is_source_property(property) &&
	         !sql_job_word_in(name, CLIENT " kafka_default_offsets") &&
	         !sql_job_word_in(property,
	                          "kafka_broker_list kafka_topic kafka_partitions kafka_offsets"))
		return err_set(err, SQL_ERR(1235), "The Kafka property '%.100s' is not supported",
		               property);
	return 0;
}

static int add_seeks(struct sql_job *j, const json_t *kafka, struct err *err)
{
	_cleanup_json_ json_t *partitions = sql_files_names(kafka, "kafka_partitions"),
			      *offsets = sql_files_names(kafka, "kafka_offsets");
	if ((json_array_size(offsets) || j->id) &&
	    json_array_size(offsets) != json_array_size(partitions))
		return err_set(
			err, SQL_ERR(1064),
			"kafka_partitions and kafka_offsets must have the same number of items");
	if (!j->id && json_array_size(partitions))
		json_object_set(j->is, "partitions", partitions);
	DATA_EACH(partition, partitions) {
		const json_t *given = json_array_get(offsets, partition_at),
			     *fixed = json_object_get(j->is, "partitions");
		json_int_t offset =
			given ? offset_of(data_str(given)) : sql_routine_default_offset(j->is);
		if (offset_of(data_str(partition)) < 0 ||
		    (fixed && !data_has(fixed, data_str(partition).p)))
			return err_set(err, SQL_ERR(1064), "'%.40s' is not a partition of this job",
			               data_str(partition).p);
		if (offset == SQL_OFFSET_INVALID)
			return err_set(
				err, SQL_ERR(1064),
				"kafka_offsets must be numbers, OFFSET_BEGINNING or OFFSET_END");
		_cleanup_json_ json_t *seek =
			json_pack("{s:{s:[O, I]}}", "seeks", data_str(partition).p,
		                  json_object_get(j->is, "epoch"), offset);
		json_object_update_recursive(j->is, seek);
	}
	return 0;
}

int sql_routine_check(struct sql_job *j, const json_t *changes, struct err *err)
{
	json_t *kafka = json_object_get(changes, "kafka");
	if (!*data_text(j->is, "kafka.kafka_broker_list") ||
	    !*data_text(j->is, "kafka.kafka_topic"))
		return err_set(err, SQL_ERR(1064),
		               "FROM KAFKA requires kafka_broker_list and kafka_topic");
	if (j->id && json_object_get(kafka, "kafka_topic"))
		return err_set(err, SQL_ERR(1064), "Cannot change kafka_topic; create another job");
	if (sql_routine_default_offset(j->is) == SQL_OFFSET_INVALID)
		return err_set(err, SQL_ERR(1064),
		               "kafka_default_offsets must be OFFSET_BEGINNING or OFFSET_END");
	for (void *at = json_object_iter(kafka); at; at = json_object_iter_next(kafka, at))
		if (check_property(j, json_object_iter_key(at),
		                   data_str(json_object_iter_value(at)), err) < 0)
			return err->code;
	if (sql_routine_check_source(j, err) < 0 || add_seeks(j, kafka, err) < 0 ||
	    sql_job_check_properties(
		    j,
		    "desired_concurrent_number max_batch_interval max_batch_rows max_error_number "
		    "task_consume_second task_timeout_second",
		    SQL_PULL_HEADERS " envelope",
		    "log_rejected_record_num max_batch_size pause_on_fatal_parse_error", err) < 0)
		return err->code;
	_cleanup_json_ json_t *clauses = sql_routine_clauses(j->is);
	return sql_pull_check(j, j->table, clauses, err);
}
