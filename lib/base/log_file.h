/* The copy of the log in the file that LOG_FILE_ENV names. It rotates, and takes at most a quarter of its volume. Thread: safe. */
#ifndef ROOST_BASE_LOG_FILE_H
#define ROOST_BASE_LOG_FILE_H

#include <stdint.h>

#define LOG_FILE_ENV "ROOST_LOG_FILE"
enum { LOG_FILES_MAX = 1000 };

void log_file_resize(int64_t file_bytes, int files);

#endif
