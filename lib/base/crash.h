/* Writes a backtrace and the name of a fatal signal to standard error before the process dies of it. */
#ifndef ROOST_BASE_CRASH_H
#define ROOST_BASE_CRASH_H

void log_crashes(void);

#endif
