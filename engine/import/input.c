/* Presents a file as a sliding window of UTF-8 text that can be rewound. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/import/workbook.h"
#include "lib/base/fd.h"
#include "lib/data/unpack.h"

enum { MAGIC_BYTES = 64, EXPANSION = 4 };

static struct str read_magic(const struct import_input *in, char bytes[MAGIC_BYTES])
{
	ssize_t n = pread(in->fd, bytes, MAGIC_BYTES, 0);
	return (struct str){ bytes, n > 0 ? (size_t)n : 0 };
}

/* A CSV header can begin with PAR1 too. A file that has lost its footer is recognized by the usual start of a page header. */
static bool is_parquet(const struct import_input *in, struct str magic)
{
	unsigned char end[8]; /* the length of the footer, and the magic number again */
	if (str_starts(magic, "PAR1\x15"))
		return true;
	if (!str_starts(magic, "PAR1") ||
	    pread(in->fd, end, sizeof(end), in->size - (off_t)sizeof(end)) != sizeof(end))
		return false;
	const int64_t footer = end[0] | end[1] << 8 | end[2] << 16 | (int64_t)end[3] << 24;
	return memcmp(end + 4, "PAR1", 4) == 0 && footer < in->size;
}

static int append(void *arg, const char *data, size_t len, struct err *err)
{
	struct import_input *in = arg;
	in->size += (int64_t)len;
	return fd_write_all(in->fd, data, len, err) < 0
	               ? err_wrap(err, "could not write a temporary file")
	               : 0;
}

/* Replaces in->fd with an unlinked copy, decompressed if there is an unpacker. */
static int spool(const struct import_job *job, struct import_input *in,
                 struct data_unpacker *unpacker, struct err *err)
{
	_cleanup_(fd_closep) int from = in->fd;
	autofree char *chunk = xmalloc(IMPORT_CHUNK);
	in->size = 0;
	in->fd = fd_temp_file(job->temp_dir, err);
	if (in->fd < 0)
		return err->code;
	if (unpacker)
		(void)lseek(from, 0, SEEK_SET);
	while (job->progress(job->arg, unpacker ? "Decompressing" : "Reading", in->size, 0)) {
		ssize_t n = read(from, chunk, IMPORT_CHUNK);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_errno(err, "could not read the file");
		if (n == 0)
			return unpacker ? data_unpack_end(unpacker, err) : 0;
		if ((unpacker ? data_unpack_add(unpacker, chunk, (size_t)n, err)
		              : append(in, chunk, (size_t)n, err)) < 0)
			return err->code;
	}
	return err_set(err, -ECANCELED, "cancelled");
}

static int decompress(const struct import_job *job, struct import_input *in, struct err *err)
{
	static const char *const magics[] = { [DATA_GZIP] = "\x1f\x8b",
		                              [DATA_DEFLATE] = "\x78\x9c",
		                              [DATA_ZSTD] = "\x28\xb5\x2f\xfd",
		                              [DATA_LZ4] = "\x04\x22\x4d\x18",
		                              [DATA_BZIP2] = "BZh" };
	char bytes[MAGIC_BYTES];
	struct str magic = read_magic(in, bytes);
	for (unsigned kind = 0; kind < ARRAY_LEN(magics); kind++) {
		if (!str_starts(magic, magics[kind]))
			continue;
		_cleanup_(data_unpack_freep) struct data_unpacker *u =
			data_unpack_new(kind, job->temp_max, append, in);
		return spool(job, in, u, err) < 0 ? err_wrap(err, "could not decompress the file")
		                                  : 0;
	}
	return 0;
}

int import_input_open(const struct import_job *job, const struct import_file *file,
                      struct import_input *in, struct err *err)
{
	static const char *const unsupported[][2] = {
		{ "\xd0\xcf\x11\xe0", "Excel workbooks in the .xls format or with a password are "
		                      "not supported; save the sheet as .xlsx or CSV" },
		{ "\3757zXZ", "xz compression is not supported; pipe the file through xzcat" },
		{ "%PDF-", "PDF is not supported; export the data as CSV" },
		{ "<?xml", "XML is not supported; export the data as CSV or JSON" },
		{ "<!DOCTYPE", "the file is an HTML page; check the download" },
	};
	struct stat st;
	char bytes[MAGIC_BYTES];
	*in = (struct import_input){ .name = file->name,
		                     .fd = fcntl(file->fd, F_DUPFD_CLOEXEC, 0) };
	if (in->fd < 0 || fstat(in->fd, &st) < 0)
		return err_errno(err, "could not open the file");
	in->size = st.st_size;
	in->notes.max = in->stops.max = in->remarks.max = IMPORT_CHUNK;
	in->accepted = job->options.accepted;
	in->examples.max = in->doubts.max = IMPORT_ROW_MAX;
	in->checked = job->options.totals == IMPORT_TOTALS_KEEP;
	in->skips_totals = job->options.totals == IMPORT_TOTALS_SKIP ||
	                   job->options.totals == IMPORT_TOTALS_FORCE;
	in->row_max = job->row_max ? job->row_max : IMPORT_ROW_MAX;
	bool rewindable = S_ISREG(st.st_mode) && lseek(in->fd, 0, SEEK_CUR) == 0;
	if ((!rewindable && spool(job, in, NULL, err) < 0) || decompress(job, in, err) < 0)
		return err->code;
	struct str magic = read_magic(in, bytes);
	for (size_t i = 0; i < ARRAY_LEN(unsupported); i++)
		if (str_starts(magic, unsupported[i][0]))
			return err_set(err, -EINVAL, "%s", unsupported[i][1]);
	const struct import_options *o = &job->options;
	bool zip = str_starts(magic, "PK\x03\x04");
	if (zip && (o->encoding || o->separator || o->unquoted || o->backslash))
		return err_set(err, -EINVAL,
		               "options for the CSV syntax do not apply to a workbook");
	if (zip)
		return import_workbook_convert(job, in, err);
	if (o->sheet)
		return err_set(err, -EINVAL, "--sheet applies only to .xlsx workbooks");
	in->parquet = is_parquet(in, magic);
	return in->size ? 0 : err_set(err, -EINVAL, "the file is empty");
}

static int set_encoding(struct import_input *in, const char *name, struct err *err)
{
	if (in->transcoding)
		(void)iconv_close(in->decoder);
	in->encoding = name;
	in->decoder = iconv_open("UTF-8", name);
	in->transcoding = (intptr_t)in->decoder != -1;
	return in->transcoding ? 0
	                       : err_set(err, -EINVAL,
	                                 "unknown encoding '%s'; 'iconv -l' lists the names", name);
}

static bool is_ascii(struct str s)
{
	uint64_t all = 0, word;
	size_t i = 0;
	for (; i + sizeof(word) <= s.len; i += sizeof(word)) {
		memcpy(&word, s.p + i, sizeof(word));
		all |= word;
	}
	for (; i < s.len; i++)
		all |= (uint8_t)s.p[i];
	return !(all & 0x8080808080808080);
}

/* A character that the chunk cuts off is left for the next read. After a failure, the window ends at the invalid byte. */
static int decode(struct import_input *in, char *raw, size_t n)
{
	size_t left = n, room = n * EXPANSION;
	char *out = buf_reserve(&in->window, room);
	const bool invalid = iconv(in->decoder, &raw, &left, &out, &room) == (size_t)-1 &&
	                     (errno == EILSEQ || left == n || in->offset + (int64_t)n == in->size);
	in->window.len = (size_t)(out - in->window.p);
	in->offset += (int64_t)(n - left);
	return invalid ? -EILSEQ : 0;
}

static int read_chunk(struct import_input *in, size_t wanted, struct err *err)
{
	char *to = buf_reserve(&in->window, wanted);
	ssize_t n = pread(in->fd, to, wanted, in->offset);
	if (n <= 0)
		return n ? err_errno(err, "could not read the file")
		         : err_set(err, -EIO, "the file was truncated during the load");
	struct str chunk = { to, (size_t)n };
	if (strcmp(in->encoding, "UTF-8") == 0 && is_ascii(chunk)) {
		in->window.len += chunk.len;
		in->offset += n;
		return 0;
	}
	autofree char *raw = memcpy(xmalloc(chunk.len), to, chunk.len);
	return decode(in, raw, chunk.len);
}

/* Reads the file again, so that valid files need no count of their lines. */
static int64_t undecodable_line(struct import_input *in)
{
	struct err ignored = ERR_INIT;
	int64_t feeds = 0, returns = 0;
	in->rest = STR_LIT("");
	in->offset = 0;
	for (int rc = set_encoding(in, in->encoding, &ignored); rc == 0 && in->offset < in->size;) {
		in->window.len = 0;
		rc = read_chunk(in, IMPORT_CHUNK, &ignored);
		for (size_t i = 0; i < in->window.len; i++) {
			feeds += in->window.p[i] == '\n';
			returns += in->window.p[i] == '\r';
		}
	}
	return 1 + (feeds ? feeds : returns);
}

int import_input_more(struct import_input *in, struct err *err)
{
	if (in->offset >= in->size)
		return IMPORT_END;
	if (in->rest.len >= in->row_max)
		return err_set(err, -E2BIG,
		               "a row exceeds %zu MiB; check for an unclosed quote or bracket",
		               in->row_max >> 20);
	if (in->rest.len)
		memmove(in->window.p, in->rest.p, in->rest.len);
	in->window.len = in->rest.len;
	/* Doubling keeps the rescanning of a long row linear. */
	size_t wanted = MAX(IMPORT_CHUNK, in->rest.len);
	int rc = read_chunk(in, MIN(wanted, (size_t)(in->size - in->offset)), err);
	if (rc == -EILSEQ)
		return err_set(err, rc,
		               "line %lld is not valid %s; specify the file's --encoding, such as "
		               "windows-1252 or windows-1250",
		               (long long)undecodable_line(in), in->encoding);
	in->window.p[in->window.len] = 0;
	in->rest = buf_str(&in->window);
	return rc;
}

/* The encoding that a byte order mark names, or else UTF-8. */
static const char *marked_encoding(struct str magic)
{
	if (magic.len >= 4 &&
	    (memcmp(magic.p, "\xff\xfe\0\0", 4) == 0 || memcmp(magic.p, "\0\0\xfe\xff", 4) == 0))
		return "UTF-32";
	if (str_starts(magic, "\xff\xfe") || str_starts(magic, "\xfe\xff"))
		return "UTF-16";
	return "UTF-8";
}

int import_input_rewind(struct import_input *in, const char *encoding, struct err *err)
{
	char bytes[MAGIC_BYTES];
	in->window = (struct buf)BUF_INIT((size_t)IMPORT_ROW_MAX * (EXPANSION + 2));
	in->rest = STR_LIT("");
	in->offset = 0;
	in->encoding = encoding ? encoding : marked_encoding(read_magic(in, bytes));
	if (set_encoding(in, in->encoding, err) < 0 || import_input_more(in, err) < 0)
		return err->code;
	while (str_starts(in->rest, "\ufeff"))
		in->rest = (struct str){ in->rest.p + 3, in->rest.len - 3 };
	if (strcspn(in->rest.p, "\r\n") < in->rest.len && !in->rest.p[strcspn(in->rest.p, "\r\n")])
		return err_set(err, -EINVAL,
		               "line 1 is binary, but the file is not Parquet; if it is text, "
		               "specify its --encoding, such as utf-16le");
	return 0;
}

void import_input_close(struct import_input *in)
{
	fd_closep(&in->fd);
	vec_free(&in->formulas);
	vec_free(&in->totals);
	vec_free(&in->headings);
	free(in->mismatch);
	buf_free(&in->stops);
	buf_free(&in->remarks);
	buf_free(&in->notes);
	buf_free(&in->examples);
	buf_free(&in->doubts);
}

void import_input_release(struct import_input *in)
{
	if (in->transcoding)
		(void)iconv_close(in->decoder);
	in->transcoding = false;
	buf_free(&in->window);
}
