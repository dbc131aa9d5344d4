#include "engine/worker/server/host_metrics.h"

#include <dirent.h>
#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/mem.h"
#include "lib/net/prom.h"

enum { FILE_MAX = 1024 * 1024, DEVICES_MAX = 128, SAMPLE_MS = 1000 };

struct devices {
	struct device {
		char name[32];
		double value;
	} v[DEVICES_MAX];
	size_t n;
};

/* Reads two columns of a table in /proc. Skips headings and devices that were never used. */
static void read_devices(const char *path, int name_column, int value_column, struct devices *ret)
{
	_cleanup_buf_ struct buf text = BUF_INIT(FILE_MAX);
	ret->n = 0;
	if (fd_read_file(path, &text, NULL) < 0)
		return;
	for (struct str rest = buf_str(&text), line;
	     ret->n < DEVICES_MAX && str_split(&rest, '\n', &line);) {
		autofree char *copy = xstrndup(line.p, line.len);
		char *state = NULL, *word = strtok_r(copy, " :", &state);
		struct device *d = &ret->v[ret->n];
		for (int i = 0; word && i < value_column; i++, word = strtok_r(NULL, " :", &state))
			if (i == name_column)
				(void)snprintf(d->name, sizeof(d->name), "%s", word);
		d->value = word ? strtod(word, NULL) : 0;
		ret->n += d->value > 0;
	}
}

static void add_devices(struct buf *out, const char *name, const char *help,
                        const struct devices *d)
{
	prom_family(out, name, "counter", help);
	for (size_t i = 0; i < d->n; i++)
		prom_series(out, name, d->v[i].value, "device", d->v[i].name, NULL);
}

static double busiest_percent(const struct devices *disks)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static struct devices before;
	static int64_t before_ms;
	static double percent;
	(void)pthread_mutex_lock(&lock);
	int64_t elapsed = clock_mono_ms() - before_ms;
	if (elapsed >= SAMPLE_MS) {
		percent = 0;
		for (size_t i = 0; i < disks->n && i < before.n; i++)
			if (strcmp(disks->v[i].name, before.v[i].name) == 0)
				percent = fmax(percent,
				               100 * (disks->v[i].value - before.v[i].value) /
				                       (double)elapsed);
		before = *disks;
		before_ms += elapsed;
	}
	double result = fmin(percent, 100);
	(void)pthread_mutex_unlock(&lock);
	return result;
}

static void add_entries(struct buf *out, const char *name, const char *help, const char *path)
{
	DIR *dir = opendir(path);
	if (!dir)
		return;
	int n = 0;
	for (const struct dirent *e; (e = readdir(dir));)
		n += e->d_name[0] != '.';
	(void)closedir(dir);
	prom_single(out, name, "gauge", help, n);
}

void node_host_metrics(struct buf *out)
{
	struct rlimit files;
	struct devices d;
	add_entries(out, "starrocks_be_process_thread_num", "Threads, excluding executors.",
	            "/proc/self/task");
	add_entries(out, "starrocks_be_process_fd_num_used", "Open files, excluding executors.",
	            "/proc/self/fd");
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		prom_single(out, "starrocks_be_process_fd_num_limit_soft", "gauge",
		            "Limit on open files.", (double)files.rlim_cur);
	read_devices("/proc/net/dev", 0, 1, &d);
	add_devices(out, "starrocks_be_network_receive_bytes", "Bytes received.", &d);
	read_devices("/proc/net/dev", 0, 9, &d);
	add_devices(out, "starrocks_be_network_send_bytes", "Bytes sent.", &d);
	read_devices("/proc/diskstats", 2, 12, &d);
	add_devices(out, "starrocks_be_disk_io_time_ms",
	            "Time that each disk of the host was busy.", &d);
	prom_single(out, "starrocks_be_max_disk_io_util_percent", "gauge",
	            "Utilization of the host's busiest disk since the previous scrape.",
	            busiest_percent(&d));
}
