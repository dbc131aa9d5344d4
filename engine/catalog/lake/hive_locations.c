#include "engine/catalog/lake/hive_locations.h"

#include <sys/param.h>

#include "engine/catalog/lake/lake_priv.h"
#include "engine/common/s3/lake_formation.h"

enum {
	PATH_BYTES_MAX = 8 * S3_KEY_MAX,
	OUTSIDE_MAX = 500, /* Each task carries an identity for each such partition. */
	TOGETHER_MIN = 100,
	/* With more files per partition, parallel listings finish sooner than one paged listing. */
	FILES_PER_PARTITION = 32,
	TOGETHER_FILES_MAX = 200 * 1000
};

/* Hadoop's paths have no doubled slashes, and Hive escapes the colons of a partition's value. */
static char *respelled(const char *path, bool escapes)
{
	struct buf out = BUF_INIT(PATH_BYTES_MAX);
	const char *scheme = strstr(path, "://");
	for (const char *c = path; *c; c++) {
		const bool in_key = scheme && c > scheme + 2;
		if (in_key && escapes && *c == ':')
			(void)buf_adds(&out, "%3A");
		else if (!in_key || *c != '/' || c[-1] != '/')
			(void)buf_addc(&out, *c);
	}
	return buf_take(&out);
}

int lake_list_location(struct metastore *m, struct lake_location at, json_t *files)
{
	autofree char *single = respelled(at.path, false), *escaped = respelled(at.path, true);
	const char *const paths[] = { at.path, single, escaped };
	int rc = metastore_files(m, at.path, at.levels, METASTORE_NAMES_MAX + 1, files);
	if (rc < 0)
		return rc;
	for (size_t i = 1; rc == 0 && !json_array_size(files) && i < ARRAY_LEN(paths); i++)
		if (strcmp(paths[i], paths[i - 1]) != 0)
			rc = metastore_files(m, paths[i], at.levels, METASTORE_NAMES_MAX + 1,
			                     files);
	if (rc < 0 || json_array_size(files) || !at.may_be_file || str_ends(str_of(single), "/"))
		return rc;
	rc = metastore_file(m, single, files);
	return rc == -EACCES ? 0 : rc; /* the credentials may cover only the directory */
}

/* A null in the list means that the partitions must be listed one by one. */
static int list_common(struct metastore *m, const json_t *job, json_t *files)
{
	const size_t most = (size_t)data_get_int(job, "most", 0);
	const int rc = metastore_files(m, data_text(job, "common"), 0, most, files);
	if (rc != -EACCES && rc != -ENOTSUP && json_array_size(files) < most)
		return rc;
	json_array_clear(files);
	return json_array_append(files, json_null());
}

int lake_list_job(struct metastore *m, const json_t *job, json_t *files)
{
	if (json_object_get(job, "common"))
		return list_common(m, job, files);
	const struct lake_location at = { data_text(job, "location"),
		                          .may_be_file = !data_get_bool(job, "projected", false) };
	_cleanup_json_ json_t *of_table = json_incref(json_object_get(m->s3, "identity"));
	json_object_set(m->s3, "identity", json_object_get(job, "identity"));
	const int rc = lake_list_location(m, at, files);
	json_object_set(m->s3, "identity", of_table);
	return rc;
}

static bool is_inside(const char *directory, const char *location)
{
	autofree char *root = metastore_join(location + strcspn(location, ":"), "");
	return str_starts(str_of(strchr(directory, ':')), root);
}

int lake_location_jobs(const struct lake_table *t, const json_t *partitions, bool projected,
                       json_t *jobs)
{
	const bool vended = !projected && metastore_uses_lake_formation(t->m);
	size_t outside = 0;
	DATA_EACH(p, partitions) {
		const char *at = data_text(p, "storage.location");
		json_t *job = json_pack("{s:s+, s:s, s:b}", "name", "in ", at, "location", at,
		                        "projected", projected);
		json_array_append_new(jobs, job);
		autofree char *directory = vended ? metastore_join(at, "") : NULL;
		if (!vended || is_inside(directory, t->location))
			continue;
		if (++outside > OUTSIDE_MAX)
			return err_set(t->m->err, -E2BIG,
			               "with Lake Formation, a query can read at most %d "
			               "partitions outside the table's location",
			               OUTSIDE_MAX);
		json_object_set_new(job, "identity",
		                    s3_lake_formation_partition(data_get(t->is, "s3.identity"),
		                                                json_object_get(p, "values"),
		                                                directory));
	}
	return 0;
}

void lake_add_partition_keys(const struct lake_table *t, const json_t *jobs)
{
	_cleanup_json_ json_t *others = json_array();
	DATA_EACH(job, jobs)
		json_array_append(others, json_object_get(job, "identity"));
	if (json_array_size(others))
		json_object_set(json_object_get(t->m->s3, "identity"), "others", others);
}

/* Returns the partitions' common directory, or an empty string if listing it might find other files than listing each partition. */
static struct str common_directory(const json_t *partitions)
{
	struct str common = str_of(data_text(partitions, "0.storage.location")), bucket, key;
	DATA_EACH(p, partitions) {
		const char *at = data_text(p, "storage.location");
		if (!s3_split_path(str_of(at), &bucket, &key) || strchr(key.p, ':') ||
		    strstr(bucket.p, "//") || strstr(at, "/_") || strstr(at, "/."))
			return STR_LIT("");
		while (common.len &&
		       (!str_ends(common, "/") || strncmp(at, common.p, common.len) != 0))
			common.len--;
	}
	return s3_split_path(common, &bucket, &key) ? common : STR_LIT("");
}

static void assign_files(const json_t *files, json_t *partitions)
{
	_cleanup_json_ json_t *by_directory = json_object();
	DATA_EACH(p, partitions) {
		autofree char *directory = metastore_join(data_text(p, "storage.location"), "");
		if (!json_object_get(by_directory, directory))
			json_object_set_new(by_directory, directory, json_array());
		json_object_set(p, "files", json_object_get(by_directory, directory));
	}
	DATA_EACH(file, files) {
		const char *path = data_text(file, "path");
		for (const char *end = strchr(path, '/'); end; end = strchr(end + 1, '/'))
			json_array_append(
				json_object_getn(by_directory, path, (size_t)(end + 1 - path)),
				file);
	}
}

int lake_list_together(const struct lake_table *t, json_t *partitions)
{
	const size_t n = json_array_size(partitions),
		     most = MIN(n * FILES_PER_PARTITION, TOGETHER_FILES_MAX);
	if (n < TOGETHER_MIN ||
	    strcasecmp(metastore_property(t->m, "enable_recursive_listing"), "false") == 0)
		return 0;
	autofree char *common = str_dup(common_directory(partitions));
	if (!*common)
		return 0;
	_cleanup_lake_items_ lake_items listed = { 0 };
	_cleanup_json_ json_t *jobs = json_pack("[{s:s+, s:s, s:I}]", "name", "below ", common,
	                                        "common", common, "most", (json_int_t)most);
	const int rc = lake_hive_list(t, jobs, &listed);
	if (rc == 0 && !json_is_null(json_array_get(listed.v[0]->json, 0)))
		assign_files(listed.v[0]->json, partitions);
	return rc;
}
