/* Parts to a whole. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "engine/common/exchange/format.h"
#include "engine/common/colstats/colstats.h"
#include "lib/base/fd.h"

/* As the type orders them; text as bytes, which dates and times in their usual form are, too. */
static bool less(const struct xchg_column *type, const char *a, const char *b)
{
	switch (type->type) {
	case XCHG_BOOLEAN:
	case XCHG_DATE:
	case XCHG_TIMESTAMP:
	case XCHG_VARCHAR:
	case XCHG_BLOB:
	case XCHG_NULL:
		return strcmp(a, b) < 0;
	default:
		return strtold(a, NULL) < strtold(b, NULL);
	}
}

static void take(char **to, const char *from, bool better)
{
	if (!from || (*to && !better))
		return;
	char *copy = xstrdup(from);
	free(*to);
	*to = copy;
}

static void merge_column(struct colstats_column *to, const struct colstats_column *from, int half)
{
	struct xchg_column type = { .type = XCHG_VARCHAR };
	(void)xchg_type_parse(to->type, &type, NULL);
	to->nulls += from->nulls;
	take(&to->min, from->min, to->min && from->min && less(&type, from->min, to->min));
	take(&to->max, from->max, to->max && from->max && less(&type, to->max, from->max));
	for (int i = 0; i < 2; i++)
		colstats_ndv_merge(&to->ndv[half < 0 ? i : half], &from->ndv[i]);
}

static struct colstats *like(const struct colstats *t)
{
	struct colstats *r = xcalloc(1, sizeof(*r));
	r->sample.max = COLSTATS_BYTES_MAX;
	r->n_columns = t->n_columns;
	r->columns = xcalloc(t->n_columns, sizeof(*r->columns));
	for (size_t i = 0; i < t->n_columns; i++) {
		r->columns[i].name = xstrdup(t->columns[i].name);
		r->columns[i].type = xstrdup(t->columns[i].type);
		colstats_ndv_init(&r->columns[i].ndv[0]);
		colstats_ndv_init(&r->columns[i].ndv[1]);
	}
	return r;
}

static bool same_columns(const struct colstats *a, const struct colstats *b)
{
	if (a->n_columns != b->n_columns)
		return false;
	for (size_t i = 0; i < a->n_columns; i++)
		if (strcmp(a->columns[i].name, b->columns[i].name) != 0 ||
		    strcmp(a->columns[i].type, b->columns[i].type) != 0)
			return false;
	return true;
}

/* The first `rows` rows of a sample, which lie in random order. */
static int copy_rows(const struct colstats *from, uint64_t rows, struct xchg_writer *to,
                     struct err *err)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *r = NULL;
	struct xchg_block block;
	int rc = xchg_reader_open_mem(from->sample.p, from->sample.len, &r, err);
	while (rc == 0 && rows > 0) {
		rc = xchg_reader_next(r, &block, err);
		if (rc != 0)
			break;
		block.rows = block.rows < rows ? block.rows : (uint32_t)rows;
		rows -= block.rows;
		rc = xchg_writer_block(to, 0, &block, err);
	}
	return rc < 0 ? rc : 0;
}

static int columns_of(const struct colstats *t, struct xchg_column *columns, struct err *err)
{
	for (size_t i = 0; i < t->n_columns; i++) {
		int rc = xchg_type_parse(t->columns[i].type, &columns[i], err);
		if (rc < 0)
			return rc;
		columns[i].name = t->columns[i].name;
	}
	return 0;
}

static double weight_of(const struct colstats *t)
{
	return (double)(t->weight > 0 ? t->weight : t->rows);
}

static int merge_samples(struct colstats *const *parts, size_t n, int64_t want, struct colstats *to,
                         struct err *err)
{
	autofree struct xchg_column *columns = xcalloc(to->n_columns, sizeof(*columns));
	_cleanup_(xchg_writer_freep) struct xchg_writer *w = NULL;
	const uint64_t *rows = NULL, *bytes = NULL;
	_cleanup_(fd_closep) int fd = memfd_create("sample", MFD_CLOEXEC);
	if (fd < 0)
		return err_errno(err, "memfd_create");
	int rc = columns_of(to, columns, err);
	if (rc == 0)
		rc = xchg_writer_new(fd, columns, to->n_columns, XCHG_LZ4, 1, &w, err);
	double owed = 0.5, all = 0;
	for (size_t i = 0; i < n; i++)
		all += weight_of(parts[i]);
	for (size_t i = 0; rc == 0 && i < n; i++) {
		owed += (double)want * weight_of(parts[i]) / all;
		uint64_t now = (uint64_t)owed;
		owed -= (double)now;
		if (now && parts[i]->sample.len)
			rc = copy_rows(parts[i], now, w, err);
	}
	if (rc == 0)
		rc = xchg_writer_finish(w, &rows, &bytes, err);
	off_t size = rc == 0 ? lseek(fd, 0, SEEK_END) : 0;
	if (rc < 0 || size < 0)
		return rc < 0 ? rc : err_errno(err, "sample");
	char *room = buf_reserve(&to->sample, (size_t)size);
	if (!room || pread(fd, room, (size_t)size, 0) != size)
		return err_set(err, -E2BIG, "sample: too large");
	to->sample.len += (size_t)size;
	return 0;
}

/* Each part to the half with fewer rows so far. false: halves so unlike that they would tell nothing. */
static bool split_parts(struct colstats *const *parts, size_t n, int *half)
{
	int64_t rows[2] = { 0, 0 };
	for (size_t i = 0; i < n; i++) {
		half[i] = rows[1] < rows[0];
		rows[half[i]] += parts[i]->rows;
	}
	return rows[0] / 4 <= rows[1] && rows[1] / 4 <= rows[0];
}

int colstats_merge(struct colstats *const *parts, size_t n, bool by_part, int64_t sample,
                   struct colstats **ret, struct err *err)
{
	_cleanup_(colstats_freep) struct colstats *t = like(parts[0]);
	autofree int *half = xcalloc(n, sizeof(*half));
	by_part = by_part && split_parts(parts, n, half);
	for (size_t i = 0; i < n; i++) {
		if (!same_columns(t, parts[i]))
			return err_set(err, -EINVAL, "parts have different columns");
		t->rows += parts[i]->rows;
		t->seen += parts[i]->seen;
		for (size_t k = 0; k < t->n_columns; k++)
			merge_column(&t->columns[k], &parts[i]->columns[k], by_part ? half[i] : -1);
	}
	int rc = t->rows ? merge_samples(parts, n, sample, t, err) : 0;
	if (rc == 0)
		*ret = TAKE_PTR(t);
	return rc;
}
