#include "engine/common/conf/s3_keys.h"

#include <errno.h>
#include <string.h>

#include "lib/base/fd.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { KEY_FILE_MAX = 4096 };

static const char *const fields[] = { "access_key", "secret_key" };
static const char *paths[ARRAY_LEN(fields)], *followed;
static const char *_Atomic latest;
static VEC(char *) versions;

void conf_s3_follow(const struct conf *c, const char *s3_json)
{
	latest = followed = s3_json;
	for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
		autofree char *key = xasprintf("aws_s3_%s", fields[i]),
			      *file_key = xasprintf("%s_file", key);
		paths[i] = conf_str(c, key, NULL) ? NULL : conf_str(c, file_key, NULL);
	}
}

void conf_s3_unfollow(const char *s3_json)
{
	if (s3_json != followed)
		return;
	latest = followed = NULL;
	while (versions.n)
		mem_free_secret(versions.v[--versions.n]);
	vec_free(&versions);
}

static int read_key(const char *path, json_t *into, const char *field, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(KEY_FILE_MAX);
	if (fd_read_file(path, &text, err) < 0)
		return err->code;
	struct str key = str_trim(str_of(buf_cstr(&text)));
	bool valid = key.len && json_object_set_new(into, field, json_stringn(key.p, key.len)) == 0;
	if (text.p)
		explicit_bzero(text.p, text.len);
	return valid ? 0 : err_set(err, -EINVAL, "%s is empty or not UTF-8", path);
}

int conf_s3_reload(struct err *err)
{
	if (!followed || (!paths[0] && !paths[1]))
		return CONF_S3_NO_FILES;
	_cleanup_json_ json_t *before = json_loads(latest, 0, NULL), *s3 = json_deep_copy(before);
	json_t *identity = json_object_get(s3, "identity");
	/* The second pass completes a rotation that happened between the two files. */
	for (int pass = 0; pass < 2; pass++) {
		for (size_t i = 0; i < ARRAY_LEN(fields); i++)
			if (paths[i] &&
			    read_key(paths[i], identity ? identity : s3, fields[i], err) < 0)
				return err_wrap(err, "aws_s3_%s_file", fields[i]);
		if (json_equal(before, s3))
			return 0;
	}
	char *text = data_json_text(s3);
	vec_push(&versions, text);
	latest = text;
	return CONF_S3_ROTATED;
}

const char *conf_s3_latest(const char *s3_json)
{
	return s3_json == followed ? latest : s3_json;
}
