/* For LD_PRELOAD: the wall clock is an hour ahead. libfaketime cannot start in a program that uses jemalloc, because each
 * calls the other while it initializes. */
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
	int rc = (int)syscall(SYS_clock_gettime, clock_id, tp);
	if (rc == 0 && clock_id == CLOCK_REALTIME)
		tp->tv_sec += 3600;
	return rc;
}

time_t time(time_t *timer)
{
	struct timespec now = { 0 };
	(void)clock_gettime(CLOCK_REALTIME, &now);
	if (timer)
		*timer = now.tv_sec;
	return now.tv_sec;
}
