/* Finds rows with the same key, of which a Primary Key or Unique Key table, or a REPLACE column, would keep one.
 * It sorts 128-bit hashes of the keys in runs, which go to a temporary file if there are several. */
#include "engine/import/keys.h"

#include <string.h>
#include <sys/mman.h>

#include "lib/base/fd.h"

enum { RUN_ROWS = 1 << 20, LINE_BITS = 40 };

struct entry {
	uint64_t hash[2];
	int64_t place; /* The file's index is above the LINE_BITS of the line number. */
};

struct key_column {
	size_t at;
	bool numbered; /* AUTO_INCREMENT replaces a NULL with a new value. */
};

struct import_keys {
	struct import *im;
	VEC(struct key_column) columns;
	VEC(struct entry) run;
	struct buf text;
	int fd;
	bool converted;          /* Different texts may become one key. */
	size_t spilled;          /* The number of full runs in the file. */
	int64_t first, repeated; /* The places of the earliest repetition, or 0. */
	struct err failure;
};

int import_read_table_model(struct import *im, struct err *err)
{
	_cleanup_buf_ struct buf query = BUF_INIT(IMPORT_CHUNK);
	_cleanup_json_ json_t *rows = NULL;
	(void)buf_adds(&query, "SELECT table_model FROM information_schema.tables_config "
	                       "WHERE table_schema = ");
	import_add_literal(&query, str_of(im->job->db));
	(void)buf_adds(&query, " AND table_name = ");
	import_add_literal(&query, str_of(im->job->table));
	if (import_sql(im->job, &rows, err, "%s", buf_cstr(&query)) < 0)
		return err_wrap(err, "could not read the key of %s", im->quoted);
	if (!json_array_size(rows))
		return err_set(err, -ENOENT, "could not read the key of %s", im->quoted);
	im->keyed = data_is(rows, "0.0", "PRIMARY_KEYS") || data_is(rows, "0.0", "UNIQUE_KEYS");
	bool replaces = im->keyed;
	DATA_EACH(column, im->target)
		replaces |= str_starts(str_of(data_text(column, "5")), "REPLACE");
	im->unique_keys = replaces && !(im->job->options.accepted & IMPORT_ACCEPT_REPEATED_KEYS);
	return 0;
}

/* A row of target has the name at 0, Key at 3 and Extra at 5. */
struct import_keys *import_keys_new(struct import *im)
{
	if (!im->unique_keys || im->inputs->parquet)
		return NULL;
	_cleanup_(import_keys_freep) struct import_keys *k = xmalloc(sizeof(*k));
	*k = (struct import_keys){ .im = im, .text = BUF_INIT(IMPORT_ROW_MAX), .fd = -1 };
	DATA_EACH(column, im->target) {
		struct key_column key = { .numbered = data_is(column, "5", "auto_increment") };
		if (!data_is(column, "3", "true"))
			continue;
		if (import_column_named(im, str_of(data_text(column, "0")), &key.at, NULL) != 0)
			return NULL; /* The server generates the keys. */
		vec_push(&k->columns, key);
		const char *type = data_text(column, "1");
		const bool is_integer =
			strstr(type, "int") && im->columns.v[key.at].type == IMPORT_EXACT;
		k->converted |= !is_integer && !strstr(type, "char");
	}
	return k->columns.n ? TAKE_PTR(k) : NULL;
}

bool import_keys_are_final(const struct import_keys *k)
{
	return k && !k->converted && !k->im->job->options.round;
}

void import_keys_free(struct import_keys *k)
{
	vec_free(&k->columns);
	vec_free(&k->run);
	buf_free(&k->text);
	fd_closep(&k->fd);
	free(k);
}

static int by_hash_and_place(const void *left, const void *right)
{
	const struct entry *a = left, *b = right;
	for (size_t i = 0; i < ARRAY_LEN(a->hash); i++)
		if (a->hash[i] != b->hash[i])
			return a->hash[i] < b->hash[i] ? -1 : 1;
	return (a->place > b->place) - (a->place < b->place);
}

static void search_run(struct import_keys *k)
{
	if (k->run.n)
		qsort(k->run.v, k->run.n, sizeof(*k->run.v), by_hash_and_place);
	for (size_t i = 1; i < k->run.n; i++) {
		const struct entry *e = &k->run.v[i];
		if (memcmp(e->hash, e[-1].hash, sizeof(e->hash)) != 0 ||
		    (k->repeated && k->repeated < e->place))
			continue;
		k->first = e[-1].place;
		k->repeated = e->place;
	}
}

static int spill(struct import_keys *k, struct err *err)
{
	const size_t bytes = k->run.n * sizeof(*k->run.v);
	search_run(k);
	k->run.n = 0;
	if ((int64_t)(++k->spilled * bytes) > k->im->job->temp_max)
		return err_set(err, -EFBIG, "the file has too many rows");
	if (k->fd < 0)
		k->fd = fd_temp_file(k->im->job->temp_dir, err);
	return k->fd < 0 ? err->code : fd_write_all(k->fd, k->run.v, bytes, err);
}

/* 1.50 and 1.5 are one key, and so are -0 and 0. */
static struct str canonical(const struct import_column *c, struct str field)
{
	if (c->type != IMPORT_EXACT)
		return field;
	if (memchr(field.p, '.', field.len)) {
		while (field.p[field.len - 1] == '0')
			field.len--;
		field.len -= field.p[field.len - 1] == '.';
	}
	return str_eqs(field, "-0") ? STR_LIT("0") : field;
}

void import_keys_add(struct import_keys *k, const struct import_rows *r, int64_t line)
{
	if (k->repeated || k->failure.code)
		return;
	buf_reset(&k->text);
	for (const struct key_column *c = k->columns.v; c != vec_end(&k->columns); c++) {
		const struct str field = canonical(&k->im->columns.v[c->at], r->written[c->at]);
		if (c->numbered && str_eqs(field, "\\N"))
			return;
		(void)buf_add(&k->text, field.p, field.len);
		(void)buf_addc(&k->text, IMPORT_SEPARATOR);
	}
	const uint64_t hash = str_hash(buf_str(&k->text), 0);
	vec_push(&k->run, (struct entry){ { hash, str_hash(buf_str(&k->text), hash) },
	                                  (r->in - k->im->inputs) << LINE_BITS | line });
	if (k->run.n == RUN_ROWS)
		(void)spill(k, &k->failure);
}

/* Each pass gathers one range of hashes from all sorted runs. */
static int search_all_runs(struct import_keys *k, struct err *err)
{
	const size_t n = k->spilled * RUN_ROWS + k->run.n, runs = k->spilled + 1;
	if (fd_write_all(k->fd, k->run.v, k->run.n * sizeof(*k->run.v), err) < 0)
		return err->code;
	struct entry *all = mmap(NULL, n * sizeof(*all), PROT_READ, MAP_PRIVATE, k->fd, 0);
	if (all == MAP_FAILED)
		return err_errno(err, "could not read a temporary file");
	autofree size_t *taken = xcalloc(runs, sizeof(*taken));
	for (size_t pass = 1; pass <= runs; pass++) {
		const uint64_t last = pass == runs ? UINT64_MAX : UINT64_MAX / runs * pass;
		k->run.n = 0;
		for (size_t i = 0; i < runs; i++) {
			const struct entry *run = all + i * RUN_ROWS;
			const size_t length = MIN(n - i * RUN_ROWS, RUN_ROWS);
			for (; taken[i] < length && run[taken[i]].hash[0] <= last; taken[i]++)
				vec_push(&k->run, run[taken[i]]);
		}
		search_run(k);
	}
	(void)munmap(all, n * sizeof(*all));
	return 0;
}

void import_keys_check(struct import_keys *k)
{
	const int64_t lines = (1LL << LINE_BITS) - 1;
	search_run(k);
	if (k->spilled && !k->repeated && !k->failure.code)
		(void)search_all_runs(k, &k->failure);
	if (k->failure.code)
		import_problem(
			k->im, NULL,
			"could not compare the rows' keys: %s; specify --accept repeated-keys "
			"to load them unchecked",
			k->failure.msg);
	if (!k->repeated)
		return;
	const struct import_input *in = &k->im->inputs[k->repeated >> LINE_BITS],
				  *other = &k->im->inputs[k->first >> LINE_BITS];
	import_problem(
		k->im, NULL,
		"%s: %s %lld repeats the key of %s %lld%s%s, and the table keeps one row for "
		"each key; correct the file, or specify --accept repeated-keys to keep the "
		"last row of each",
		in->name, in->unit, (long long)(k->repeated & lines), other->unit,
		(long long)(k->first & lines), other == in ? "" : " in ",
		other == in ? "" : other->name);
}
