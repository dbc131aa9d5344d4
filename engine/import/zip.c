/* Streams one XML member of a ZIP archive into a parser. */
#include <fcntl.h>

#include <zip.h>

#include "engine/import/workbook.h"
#include "lib/base/fd.h"

enum { CHUNK_BYTES = 64 << 10 };

static int damaged(struct err *err)
{
	return err_set(err, -EBADMSG, "the workbook is damaged; save the sheet as CSV");
}

/* libzip checks the CRC at the member's end, but may return more than the size that the archive declares. */
static int stream(zip_file_t *member, uint64_t size, XML_Parser parser, struct err *err)
{
	autofree char *text = xmalloc(CHUNK_BYTES);
	zip_int64_t n = 0;
	do {
		n = zip_fread(member, text, CHUNK_BYTES);
		if (n < 0 || (uint64_t)n > size)
			return damaged(err);
		size -= (uint64_t)n;
		if (XML_Parse(parser, text, (int)n, n == 0) != XML_STATUS_OK)
			return err->code < 0 ? err->code : damaged(err);
	} while (n > 0);
	return size ? damaged(err) : 0;
}

static int parse_member(zip_t *archive, const char *name, int64_t max, XML_Parser parser,
                        struct err *err)
{
	zip_stat_t about;
	if (zip_stat(archive, name, ZIP_FL_NOCASE, &about) < 0)
		return IMPORT_END;
	if (about.size > (uint64_t)max)
		return err_set(err, -E2BIG, "the workbook is too large; save the sheet as CSV");
	zip_file_t *member = zip_fopen_index(archive, about.index, 0);
	if (!member)
		return damaged(err);
	int rc = stream(member, about.size, parser, err);
	(void)zip_fclose(member);
	return rc;
}

int import_zip_parse(const struct import_input *in, const char *name, int64_t max,
                     XML_Parser parser, struct err *err)
{
	int fd = fcntl(in->fd, F_DUPFD_CLOEXEC, 0);
	if (fd < 0)
		return err_errno(err, "could not open the workbook");
	/* libzip takes over the descriptor only if it succeeds. */
	zip_t *archive = zip_fdopen(fd, 0, NULL);
	if (!archive) {
		fd_closep(&fd);
		return damaged(err);
	}
	int rc = parse_member(archive, name, max, parser, err);
	zip_discard(archive);
	return rc;
}
