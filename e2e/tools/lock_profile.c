/* LD_PRELOAD for benchmarks: counts the program's own calls of pthread_mutex_lock() by caller, in the file ROOST_LOCKS.PID.
 * The file is mapped at startup, because an executor's sandbox would refuse it later. e2e/bench/scaleout_locks.py reads it. */
#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { CALLERS = 4093, PATH_BYTES = 4096 };

struct caller {
	_Atomic uint64_t offset, calls, waits, first_mutex, other_mutexes;
};

static struct caller *callers;
static uintptr_t program_start, program_end;

static int find_program(struct dl_phdr_info *info, size_t size, void *arg)
{
	(void)size;
	(void)arg;
	program_start = info->dlpi_addr;
	for (size_t i = 0; i < info->dlpi_phnum; i++)
		if (info->dlpi_phdr[i].p_flags & PF_X)
			program_end = program_start + info->dlpi_phdr[i].p_vaddr +
			              info->dlpi_phdr[i].p_memsz;
	return 1; /* the first object is the program */
}

__attribute__((constructor)) static void start(void)
{
	const size_t bytes = CALLERS * sizeof(*callers);
	char path[PATH_BYTES];
	(void)snprintf(path, sizeof(path), "%s.%d", getenv("ROOST_LOCKS"), (int)getpid());
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (fd < 0 || ftruncate(fd, (off_t)bytes) < 0)
		abort();
	callers = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	(void)close(fd);
	(void)dl_iterate_phdr(find_program, NULL);
}

static struct caller *caller_at(uint64_t offset)
{
	for (size_t i = offset % CALLERS;; i = (i + 1) % CALLERS) {
		uint64_t found = 0;
		if (atomic_compare_exchange_strong(&callers[i].offset, &found, offset) ||
		    found == offset)
			return &callers[i];
	}
}

int pthread_mutex_lock(pthread_mutex_t *mutex)
{
	static int (*_Atomic real)(pthread_mutex_t *);
	if (!real)
		real = (int (*)(pthread_mutex_t *))dlsym(RTLD_NEXT, "pthread_mutex_lock");
	uintptr_t from = (uintptr_t)__builtin_return_address(0);
	if (from < program_start || from >= program_end)
		return real(mutex);
	struct caller *c = caller_at(from - program_start);
	uint64_t first = 0;
	c->calls++;
	if (!atomic_compare_exchange_strong(&c->first_mutex, &first, (uintptr_t)mutex))
		c->other_mutexes += first != (uintptr_t)mutex;
	if (pthread_mutex_trylock(mutex) == 0)
		return 0;
	c->waits++;
	return real(mutex);
}
