#include "engine/cluster/nodes/location.h"

#include <ctype.h>

struct cluster_label *cluster_labels(struct meta *m, const struct cluster_node *nodes, size_t n)
{
	struct cluster_label *labels = xcalloc(n + 1, sizeof(*labels));
	meta_rdlock(m);
	for (size_t i = 0; i < n; i++) {
		const struct meta_node *node = meta_node_by_id(m, nodes[i].id);
		if (node)
			memcpy(labels[i].text, node->location, META_LOCATION_MAX);
	}
	meta_rdunlock(m);
	return labels;
}

const char *cluster_location_of(const json_t *properties)
{
	return json_string_value(json_object_get(properties, CLUSTER_LOCATION));
}

static bool is_word(struct str s)
{
	for (size_t i = 0; i < s.len; i++)
		if (!isalnum((unsigned char)s.p[i]) && !strchr("_-.", s.p[i]))
			return false;
	return s.len > 0;
}

static bool split(struct str label, struct str *key, struct str *value)
{
	if (!str_split(&label, ':', key) || !label.p)
		return false;
	*key = str_trim(*key);
	*value = str_trim(label);
	return is_word(*key);
}

bool cluster_location_valid(const char *label)
{
	struct str key, value;
	return !*label || (strlen(label) < META_LOCATION_MAX &&
	                   split(str_of(label), &key, &value) && is_word(value));
}

bool cluster_selector_valid(const char *selector)
{
	struct str rest = str_of(selector), one, key, value;
	while (*selector && str_split(&rest, ',', &one))
		if (!str_eqs(str_trim(one), "*") &&
		    !(split(one, &key, &value) && (is_word(value) || str_eqs(value, "*"))))
			return false;
	return true;
}

bool cluster_location_matches(const char *selector, const char *label)
{
	struct str rest = str_of(selector), one, key, value, has_key, has_value;
	if (!rest.len)
		return true;
	if (!split(str_of(label), &has_key, &has_value))
		return false;
	while (str_split(&rest, ',', &one))
		if (str_eqs(str_trim(one), "*") ||
		    (split(one, &key, &value) && str_eq(key, has_key) &&
		     (str_eqs(value, "*") || str_eq(value, has_value))))
			return true;
	return false;
}

size_t cluster_location_cost(const char *selector, const char *label, const char *const *others,
                             size_t n)
{
	if (selector && !*selector)
		return 0;
	size_t cost = cluster_location_matches(selector, label) ? 0 : META_REPLICAS_MAX + 1;
	for (size_t i = 0; *label && i < n; i++)
		cost += strcmp(label, others[i]) == 0;
	return cost;
}
