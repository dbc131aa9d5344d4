#include "engine/common/conf/log.h"

#include <string.h>

#include "lib/base/log.h"
#include "lib/base/log_file.h"
#include "lib/base/str.h"

#define BY_SIZE "SIZE-MB-"
enum { DEFAULT_FILES = 10, DEFAULT_MB = 100, MAX_MB = 1 << 20 };

void conf_log_rotation(const struct conf *c)
{
	struct err err = ERR_INIT;
	int64_t files = DEFAULT_FILES, megabytes = 0;
	if (conf_int(c, "sys_log_roll_num", DEFAULT_FILES, 1, 1000, &files, &err) < 0)
		log_warn("%s; the default applies", err.msg);
	const char *mode = conf_str(c, "sys_log_roll_mode", "SIZE-MB-100");
	if (!str_starts(str_of(mode), BY_SIZE) ||
	    str_to_i64(str_of(mode + strlen(BY_SIZE)), &megabytes) < 0 || megabytes < 1 ||
	    megabytes > MAX_MB) {
		log_warn("sys_log_roll_mode = %s: only " BY_SIZE
		         "n is supported; the default applies",
		         mode);
		megabytes = DEFAULT_MB;
	}
	log_file_resize(megabytes << 20, (int)files);
}
