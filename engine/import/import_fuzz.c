/* Any file is either rejected, or every one of its values fits the schema that was inferred from it. */
#include <sys/mman.h>
#include <unistd.h>

#include "engine/import/import_priv.h"
#include "lib/base/fd.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool proceed(void *arg, const char *phase, int64_t bytes, int64_t total)
{
	(void)arg, (void)phase, (void)bytes, (void)total;
	return true;
}

static void convert(struct import *im)
{
	struct err err = ERR_INIT;
	_cleanup_(import_rows_closep) struct import_rows *r = NULL;
	int rc = import_rows_open(im, im->inputs, &r, &err);
	while (rc == 0 && (rc = import_rows_next(r, &err)) == 0) {
		for (size_t i = 0; i < im->columns.n; i++) {
			autofree char *out = xmalloc(2 * r->cells[i].text.len + IMPORT_VALUE_MAX);
			if (!import_column_write(&im->columns.v[i], &r->cells[i], out))
				abort();
		}
	}
	if (rc != IMPORT_END)
		abort();
}

static void ignore(void *arg, const char *text)
{
	(void)arg, (void)text;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct err err = ERR_INIT;
	_cleanup_(fd_closep) int fd = memfd_create("input", 0);
	const struct import_job job = {
		.n_files = 1,
		.options.totals = size % 2 ? IMPORT_TOTALS_FORCE : IMPORT_TOTALS_SKIP,
		.temp_dir = "/tmp",
		.temp_max = IMPORT_CHUNK,
		.progress = proceed,
		.report = ignore,
	};
	struct import_input in;
	struct import im = { .job = &job, .inputs = &in, .notes = BUF_INIT(IMPORT_CHUNK) };
	if (pwrite(fd, data, size, 0) != (ssize_t)size)
		abort();
	if (import_input_open(&job, &(struct import_file){ "input", fd }, &in, &err) == 0 &&
	    import_infer(&im, false, &err) == 0 && !in.parquet && !im.problems) {
		convert(&im);
		if (import_find_totals(&im, &err) == 0 && im.found_totals &&
		    import_infer(&im, false, &err) == 0 && !im.problems)
			convert(&im);
	}
	import_schema_free(&im);
	import_input_close(&in);
	return 0;
}
