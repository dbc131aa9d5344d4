#include "lib/base/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log_file.h"
#include "lib/base/log_observer.h"
#include "lib/base/rolling.h"

static const char *program_name = "roost";
static struct rolling *copy;
static bool copy_is_stderr;
static enum log_level threshold = LOG_INFO_;

static const char *const level_name[] = { "DEBUG", "INFO", "WARN", "ERROR" };

static void (*observer)(enum log_level level, struct str text);

void log_observe(void (*fn)(enum log_level level, struct str text))
{
	observer = fn;
}

static void open_copy(const char *path)
{
	struct stat file, console;
	const bool same = stat(path, &file) == 0 && fstat(STDERR_FILENO, &console) == 0 &&
	                  file.st_dev == console.st_dev && file.st_ino == console.st_ino;
	/* Generous, so that nothing is deleted before the configuration is read. */
	const struct rolling_limits limits = { .file_bytes = INT64_MAX,
		                               .files = LOG_FILES_MAX,
		                               .volume_percent = 25,
		                               .mode = same ? file.st_mode & 0777 : 0644,
		                               .is_stderr = same };
	copy_is_stderr = rolling_open(path, &limits, &copy, NULL) == 0 && same;
}

void log_file_resize(int64_t file_bytes, int files)
{
	if (copy)
		rolling_resize(copy, file_bytes, files);
}

void log_init(const char *program)
{
	program_name = program;
	const char *path = getenv(LOG_FILE_ENV);
	if (path && !copy)
		open_copy(path);
	const char *want = getenv("ROOST_LOG");
	static const char *const word[] = { "debug", "info", "warn", "error" };
	for (unsigned i = 0; want && i < sizeof(word) / sizeof(word[0]); i++)
		if (strcmp(want, word[i]) == 0)
			threshold = (enum log_level)i;
}

void log_at(enum log_level level, const char *fmt, ...)
{
	if (level < threshold)
		return;
	char line[4096];
	char when[CLOCK_RFC3339_MAX];
	clock_rfc3339(clock_real_ms(), when);
	int head = snprintf(line, sizeof(line), "%s %s %s ", when, level_name[level], program_name);
	size_t at = (size_t)head;
	va_list ap;
	va_start(ap, fmt);
	int n = vsnprintf(line + at, sizeof(line) - at - 1, fmt, ap);
	va_end(ap);
	size_t room = sizeof(line) - at - 2;
	size_t len = at + (n < 0 ? 0 : (size_t)n < room ? (size_t)n : room);
	for (size_t i = at; i < len; i++)
		if (line[i] == '\n' || line[i] == '\r')
			line[i] = ' ';
	if (observer)
		observer(level, (struct str){ line + at, len - at });
	line[len++] = '\n';
	/* There is nowhere left to report a failure. */
	if (!copy_is_stderr)
		(void)!write(STDERR_FILENO, line, len);
	if (copy)
		(void)rolling_write(copy, (struct str){ line, len }, NULL);
}
