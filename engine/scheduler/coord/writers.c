/* A last stage of several tasks, which write into a table: their shares of the rows, and their combined answer. */
#include "engine/scheduler/coord/coord_priv.h"
#include "lib/data/json.h"

/* Neither is worth another writer, and so more files. */
enum { WRITER_ROWS = META_OBJECT_ROWS / 4, WRITER_BYTES = 32 << 20 };

void coord_balance(const struct run *r, const struct run_task *to, size_t stage, int *ret_from,
                   int *ret_to)
{
	size_t n = (size_t)data_get_int(r->d->stages[stage].output, "partitions", 1);
	autofree int64_t *rows = xcalloc(n, sizeof(*rows));
	int64_t total = 0, bytes = 0, before = 0;
	*ret_from = *ret_to = 0;
	for (size_t i = 0; !to->ahead && i < r->d->stages[stage].n_tasks; i++) {
		const json_t *answer = r->tasks[r->first[stage] + i].answer;
		const json_t *sizes = json_object_get(answer, "partitions");
		for (size_t k = 0; k < n; k++) {
			int64_t some = data_get_int(json_array_get(sizes, k), "rows", 0);
			rows[k] += some;
			total += some;
		}
		bytes += data_get_int(answer, "bytes", 0);
	}
	int64_t writers = 1 + total / WRITER_ROWS + bytes / WRITER_BYTES;
	if (writers > (int64_t)r->d->stages[to->stage].n_tasks)
		writers = (int64_t)r->d->stages[to->stage].n_tasks;
	/* Each writer may have its own buckets, of which fewer rows would become a mixed object. */
	const bool assigned = data_get(r->d->stages[stage].output, "route.writers") &&
	                      total / (int64_t)n >= 2 * data_get_int(r->d->stages[to->stage].output,
	                                                             "split_rows", 0);
	for (size_t k = 0; total > 0 && k < n; before += rows[k++]) {
		const size_t owner =
			assigned ? k : (size_t)((before + rows[k] / 2) * writers / total);
		*ret_from += owner < to->task;
		*ret_to += owner <= to->task;
	}
}

json_t *coord_answer(const struct run *r)
{
	static const char *const sums[] = { "rows", "bytes" }, *const lists[] = { "rowsets",
		                                                                  "objects" };
	size_t last = r->d->n_stages - 1;
	const struct run_task *tasks = &r->tasks[r->first[last]];
	if (r->d->stages[last].n_tasks == 1)
		return json_incref(tasks->answer);
	json_t *all = json_deep_copy(tasks->answer);
	for (size_t i = 1; i < r->d->stages[last].n_tasks; i++) {
		for (size_t k = 0; k < ARRAY_LEN(sums); k++)
			json_integer_set(json_object_get(all, sums[k]),
			                 data_get_int(all, sums[k], 0) +
			                         data_get_int(tasks[i].answer, sums[k], 0));
		for (size_t k = 0; k < ARRAY_LEN(lists); k++)
			json_array_extend(json_object_get(all, lists[k]),
			                  json_object_get(tasks[i].answer, lists[k]));
	}
	return all;
}
