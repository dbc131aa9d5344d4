#include "lib/base/err.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/fd_space.h"

static _Atomic uint64_t disk_full;

uint64_t err_disk_full_count(void)
{
	return disk_full;
}

int err_set(struct err *err, int code, const char *fmt, ...)
{
	if (code >= 0)
		code = -EIO;
	if (code == -ENOSPC)
		disk_full++;
	if (!err)
		return code;
	char text[ERR_MSG_MAX]; /* an argument may be err->msg itself */
	va_list ap;
	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	err->code = code;
	err->cause = 0;
	memcpy(err->msg, text, sizeof(text));
	return code;
}

int err_errno(struct err *err, const char *fmt, ...)
{
	int saved = errno ? errno : EIO;
	if (!err)
		return -saved;
	char text[ERR_MSG_MAX];
	va_list ap;
	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	char reason[128];
	return err_set(err, -saved, "%s: %s", text, strerror_r(saved, reason, sizeof(reason)));
}

int err_wrap(struct err *err, const char *fmt, ...)
{
	if (!err)
		return -EIO;
	char context[ERR_MSG_MAX];
	va_list ap;
	va_start(ap, fmt);
	(void)vsnprintf(context, sizeof(context), fmt, ap);
	va_end(ap);
	char inner[ERR_MSG_MAX];
	memcpy(inner, err->msg, sizeof(inner));
	int cause = err->cause;
	return err_cause(err, cause, err_set(err, err->code, "%s: %s", context, inner));
}

int err_cause(struct err *err, int cause, int code)
{
	if (err)
		err->cause = cause;
	return code;
}
