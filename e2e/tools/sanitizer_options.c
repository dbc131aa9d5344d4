/* Linked into the programs of e2e/tools/sanitized. Executors inherit no environment, and their sandbox can neither open a log nor start
 * a symbolizer. */
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/auxv.h>
#include <sys/resource.h>

#include <sanitizer/asan_interface.h>
#include <sanitizer/ubsan_interface.h>

const char *__asan_default_options(void)
{
	return "halt_on_error=0:symbolize=0:detect_leaks=0:allocator_may_return_null=1:quarantine_"
	       "size_mb=24:malloc_context_size=6";
}

const char *__ubsan_default_options(void)
{
	return "symbolize=0:print_stacktrace=1";
}

/* The shadow memory would exceed any limit of the data segment. */
int setrlimit(__rlimit_resource_t resource, const struct rlimit *rlimits)
{
	return resource == RLIMIT_DATA ? 0 : prlimit(0, resource, rlimits, NULL);
}

__attribute__((constructor)) static void open_reports(void)
{
	char path[4096];
	(void)snprintf(path, sizeof(path), "%s.reports", (const char *)getauxval(AT_EXECFN));
	intptr_t fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	if (fd >= 0)
		__sanitizer_set_report_fd((void *)fd);
}
