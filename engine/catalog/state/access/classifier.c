/* Which queries a classifier of a resource group takes, and how much that counts. */
#include <arpa/inet.h>
#include <math.h>
#include <string.h>

#include "engine/catalog/state/state.h"
#include "engine/catalog/state/access/workload.h"
#include "lib/data/json.h"

enum { V4_BITS = 32, V6_BITS = 128 };

struct block { /* IPv4 as it is mapped into IPv6 */
	unsigned char address[V6_BITS / 8];
	int64_t bits;
};

static bool parse_block(struct str text, struct block *ret)
{
	struct str first = { "", 0 };
	(void)str_split(&text, '/', &first);
	autofree char *host = str_dup(first);
	*ret = (struct block){ .address = { [10] = 0xff, [11] = 0xff } };
	bool v4 = inet_pton(AF_INET, host, ret->address + 12) == 1;
	int64_t most = v4 ? V4_BITS : V6_BITS, bits = most;
	if ((!v4 && inet_pton(AF_INET6, host, ret->address) != 1) ||
	    (text.p && str_to_i64(text, &bits) < 0) || bits < 0 || bits > most)
		return false;
	ret->bits = V6_BITS - most + bits;
	return true;
}

static bool is_from(const char *peer, const char *cidr)
{
	struct block from, block;
	const char *port = strrchr(peer, ':');
	struct str host = { peer, port ? (size_t)(port - peer) : strlen(peer) };
	if (host.len > 2 && *host.p == '[')
		host = (struct str){ host.p + 1, host.len - 2 };
	if (!parse_block(host, &from) || !parse_block(str_of(cidr), &block))
		return false;
	for (int64_t i = 0; i < block.bits; i++)
		if ((from.address[i / 8] ^ block.address[i / 8]) & 0x80 >> i % 8)
			return false;
	return true;
}

static bool parse_end(struct str text, double *ret)
{
	text = str_trim(text);
	*ret = str_starts(text, "-") ? -HUGE_VAL : HUGE_VAL;
	return str_caseeqs(text, "infinity") || str_caseeqs(text, "-infinity") ||
	       str_to_double(text, ret) == 0;
}

static bool parse_range(const char *text, double ret[2])
{
	struct str rest = str_trim(str_of(text)), from;
	if (!str_starts(rest, "[") || !str_ends(rest, ")"))
		return false;
	rest = (struct str){ rest.p + 1, rest.len - 2 };
	return str_split(&rest, ',', &from) && rest.p && parse_end(from, &ret[0]) &&
	       parse_end(rest, &ret[1]) && ret[0] < ret[1];
}

static bool is_within(const json_t *classifier, const char *key, double cost)
{
	const char *text = data_get_str(classifier, key);
	double range[2];
	return !text || (parse_range(text, range) && cost >= range[0] && cost < range[1]);
}

static bool is_list(const json_t *value, bool of_types)
{
	for (size_t i = 0; i < json_array_size(value); i++) {
		struct str one = str_of(json_string_value(json_array_get(value, i)));
		if (!one.len || (of_types && !str_eqs(one, "select") && !str_eqs(one, "insert")))
			return false;
	}
	return json_array_size(value) > 0;
}

/* What is wanted there; NULL: it is fine. */
static const char *fault_of(const char *key, const json_t *value)
{
	struct str text = str_of(json_string_value(value));
	struct block block;
	double range[2];
	if (strcmp(key, "user") == 0 || strcmp(key, "role") == 0)
		return text.len && text.len < META_NAME_MAX ? NULL : "one name";
	if (strcmp(key, "query_type") == 0)
		return is_list(value, true) ? NULL : "'select', 'insert' or both";
	if (strcmp(key, "db") == 0)
		return is_list(value, false) ? NULL : "names with commas between them";
	if (strcmp(key, "source_ip") == 0)
		return parse_block(text, &block) ? NULL
		                                 : "an address, or a block as '192.0.2.0/24'";
	if (strcmp(key, "plan_cpu_cost_range") == 0 || strcmp(key, "plan_mem_cost_range") == 0)
		return parse_range(text.p, range) ? NULL : "'[from, to)' with from less than to";
	return "one of user, role, query_type, source_ip, db, plan_cpu_cost_range, "
	       "plan_mem_cost_range";
}

int meta_classifier_check(json_t *classifier, struct err *err)
{
	const char *key;
	json_t *value;
	if (!json_object_size(classifier))
		return err_set(err, SQL_ERR(1064), "A classifier needs at least one condition");
	json_object_foreach(classifier, key, value)
	{
		const char *wanted = fault_of(key, value);
		if (wanted)
			return err_set(err, SQL_ERR(1064),
			               "Classifier condition '%.64s' must be %s", key, wanted);
	}
	return 0;
}

/* As StarRocks weighs them: more conditions count more, narrower ones a little more, a database most. */
double meta_classifier_weight(const json_t *classifier)
{
	const char *cidr = data_get_str(classifier, "source_ip");
	size_t types = json_array_size(json_object_get(classifier, "query_type"));
	size_t dbs = json_array_size(json_object_get(classifier, "db"));
	double weight = (double)json_object_size(classifier) - 1; /* its id is no condition */
	struct block block;
	if (types)
		weight += 0.1 / (double)types;
	if (dbs)
		weight += 10.0 * (double)dbs - 1;
	if (cidr && parse_block(str_of(cidr), &block))
		weight += strchr(cidr, ':') ? (double)block.bits / 256
		                            : (double)(block.bits - V6_BITS + V4_BITS) / 64;
	return weight;
}

bool meta_classifier_is_for(struct meta *m, const json_t *classifier, const struct meta_asker *q)
{
	const char *user = data_get_str(classifier, "user"),
		   *role = data_get_str(classifier, "role");
	const char *cidr = data_get_str(classifier, "source_ip");
	return (!user || str_eqs(meta_user_name(q->who.user), user)) &&
	       (!cidr || is_from(q->peer, cidr)) &&
	       (!role || meta_role_is_active(m, &q->who, role));
}

static bool takes(struct meta *m, const json_t *classifier, const struct meta_asker *q)
{
	const json_t *types = json_object_get(classifier, "query_type"),
		     *dbs = json_object_get(classifier, "db");
	bool in_db = !dbs;
	for (size_t i = 0; !in_db && i < json_array_size(q->dbs); i++)
		in_db = data_has(dbs, json_string_value(json_array_get(q->dbs, i)));
	return in_db && (!types || data_has(types, q->insert ? "insert" : "select")) &&
	       is_within(classifier, "plan_cpu_cost_range", q->cpu_cost) &&
	       is_within(classifier, "plan_mem_cost_range", q->mem_cost) &&
	       meta_classifier_is_for(m, classifier, q);
}

void meta_classify(struct meta *m, const struct meta_asker *q, struct meta_group *ret)
{
	struct meta_group group;
	const json_t *list = NULL;
	double best = 0;
	(void)meta_group(m, META_DEFAULT_GROUP, ret);
	for (size_t at = 0; meta_next_group(m, &at, &group, &list);) {
		for (size_t i = 0; i < json_array_size(list); i++) {
			const json_t *c = json_array_get(list, i);
			double weight = takes(m, c, q) ? meta_classifier_weight(c) : 0;
			if (weight <= best)
				continue;
			best = weight;
			*ret = group;
		}
	}
}
