#include "lib/base/crash.h"

#include <execinfo.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/mem.h"

static const struct {
	int number;
	const char *line;
} fatal[] = {
	{ SIGSEGV, "FATAL crashed with SIGSEGV (invalid memory access)\n" },
	{ SIGBUS, "FATAL crashed with SIGBUS (I/O error in a mapped file)\n" },
	{ SIGILL, "FATAL crashed with SIGILL (illegal instruction)\n" },
	{ SIGFPE, "FATAL crashed with SIGFPE (arithmetic error)\n" },
	{ SIGABRT, "FATAL crashed with SIGABRT (failed allocation or internal check)\n" },
};

static void report(int number)
{
	void *frames[32];
	backtrace_symbols_fd(frames, backtrace(frames, ARRAY_LEN(frames)), STDERR_FILENO);
	/* Last, because the operator quotes the last line of the log. */
	for (size_t i = 0; i < ARRAY_LEN(fatal); i++)
		if (fatal[i].number == number)
			(void)!write(STDERR_FILENO, fatal[i].line, strlen(fatal[i].line));
	(void)raise(number);
}

void log_crashes(void)
{
	const struct sigaction action = { .sa_handler = report, .sa_flags = (int)SA_RESETHAND };
	void *frame;
	(void)backtrace(&frame,
	                1); /* the first call loads a library, which a handler must not do */
	for (size_t i = 0; i < ARRAY_LEN(fatal); i++)
		(void)sigaction(fatal[i].number, &action, NULL);
}
